// confluent.js -- Confluent's serializers for JavaScript.
'use strict'

const { createFileRegistry, fromBinary, fromJson, toJson } = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')

// The package's index also loads the SDKs of three clouds, which takes seconds.
const part = name => require(`@confluentinc/schemaregistry/dist/${name}`)
const { SchemaRegistryClient } = part('schemaregistry-client')
const { HeaderSchemaIdSerializer, SerdeType } = part('serde/serde')
const { AvroDeserializer, AvroSerializer } = part('serde/avro')
const { JsonDeserializer, JsonSerializer } = part('serde/json')
const { ProtobufDeserializer, ProtobufSerializer } = part('serde/protobuf')

const SERIALIZERS = { AVRO: AvroSerializer, JSON: JsonSerializer, PROTOBUF: ProtobufSerializer }
const DESERIALIZERS = { AVRO: AvroDeserializer, JSON: JsonDeserializer, PROTOBUF: ProtobufDeserializer }
const STRATEGIES = { RecordNameStrategy: 'RECORD', TopicRecordNameStrategy: 'TOPIC_RECORD' }

const typesOf = descriptors => createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(descriptors, 'base64')))

function connect(url, { user, password, token }, httpsAgent) {
  const settings = { baseURLs: [url], maxRetries: 0, createAxiosDefaults: { httpsAgent, proxy: false } }
  if (token) settings.bearerAuthCredentials = { credentialsSource: 'STATIC_TOKEN', token, logicalCluster: 'any', identityPoolId: 'any' }
  else if (user) settings.basicAuthCredentials = { credentialsSource: 'USER_INFO', userInfo: `${user}:${password}` }
  const client = new SchemaRegistryClient(settings)
  // It forgets the format for the references of references, and then cannot parse the text.
  const get = client.getSchemaMetadata.bind(client)
  client.getSchemaMetadata = (subject, version, deleted, format) => get(subject, version, deleted, subject.endsWith('.proto') ? 'serialized' : format)
  client.deserializers = {}
  return client
}

async function register(client, { subject, format, files, normalize }) {
  const versions = {}
  for (const file of files) {
    const references = file.imports.map(name => ({ name, subject: name, version: versions[name] }))
    const schema = { schemaType: format, schema: file.text, references }
    versions[file.name] = (await client.registerFullResponse(file === files.at(-1) ? subject : file.name, schema, normalize)).version
  }
}

// Unless it uses the latest version, it derives an Avro or JSON schema from the value.
async function serialize(client, { topic, subject, format, descriptors, message, value, mode, strategy, normalize, header }, headers) {
  const settings = { autoRegisterSchemas: mode === 'register', useLatestVersion: mode === 'latest', normalizeSchemas: normalize }
  if (header) settings.schemaIdSerializer = HeaderSchemaIdSerializer
  if (strategy in STRATEGIES && mode === 'latest') settings.subjectNameStrategy = () => subject
  else settings.subjectNameStrategyType = STRATEGIES[strategy]
  if (format === 'PROTOBUF') {
    settings.registry = typesOf(descriptors)
    value = fromJson(settings.registry.getMessage(message), value)
  }
  return new SERIALIZERS[format](client, SerdeType.VALUE, settings).serialize(topic, value, headers)
}

async function deserialize(client, topic, record, { format, descriptors }) {
  client.deserializers[format] ??= new DESERIALIZERS[format](client, SerdeType.VALUE, { validate: true, validateSchema: false })
  const value = await client.deserializers[format].deserialize(topic, record.value, record.headers)
  return format === 'PROTOBUF' ? toJson(typesOf(descriptors).getMessage(value.$typeName), value) : value
}

async function admin(c, equal) {
  const subject = 'javascript admin'
  const record = (major, ...fields) => ({
    schema: JSON.stringify({ type: 'record', name: 'JavaScript', fields }),
    metadata: { properties: { major } },
  })
  const code = promise => promise.catch(error => error.errorCode)
  const [first, second, broken] = [record('1'), record('2', { name: 'a', type: 'int', default: 0 }), record('2', { name: 'b', type: 'int' })]
  const one = await c.registerFullResponse(subject, first, false)
  const two = await c.register(subject, second, true)
  c.clearCaches()
  equal('register', [1, one.id + 1], [one.version, two])
  equal('an incompatible schema', 40901, await code(c.register(subject, broken, false)))
  equal('getBySubjectAndId', first.schema, (await c.getBySubjectAndId(subject, one.id)).schema)
  equal('getByGuid', first.metadata, (await c.getByGuid(one.guid)).metadata)
  equal('getId', two, await c.getId(subject, second, true))
  equal('getVersion', 1, await c.getVersion(subject, first, false, false))
  equal('getLatestSchemaMetadata', two, (await c.getLatestSchemaMetadata(subject)).id)
  equal('getSchemaMetadata', one.guid, (await c.getSchemaMetadata(subject, 1, false)).guid)
  equal('getLatestWithMetadata', 1, (await c.getLatestWithMetadata(subject, { major: '1' }, false)).version)
  equal('getAllVersions', [1, 2], await c.getAllVersions(subject))
  equal('getAllSubjects', true, (await c.getAllSubjects()).includes(subject))
  equal('testSubjectCompatibility', false, await c.testSubjectCompatibility(subject, broken))
  equal('testCompatibility', true, await c.testCompatibility(subject, 1, second))
  equal('updateCompatibility', 'FULL', await c.updateCompatibility(subject, 'FULL'))
  equal('getCompatibility', 'FULL', await c.getCompatibility(subject))
  equal('updateConfig', 'major', (await c.updateConfig(subject, { compatibilityGroup: 'major' })).compatibilityGroup)
  equal('getConfig', { compatibilityLevel: 'FULL', compatibilityGroup: 'major' }, await c.getConfig(subject))
  equal('updateDefaultCompatibility', 'NONE', await c.updateDefaultCompatibility('NONE'))
  equal('getDefaultCompatibility', 'NONE', await c.getDefaultCompatibility())
  equal('updateDefaultConfig', { compatibility: 'BACKWARD' }, await c.updateDefaultConfig({ compatibility: 'BACKWARD' }))
  equal('getDefaultConfig', 'BACKWARD', (await c.getDefaultConfig()).compatibilityLevel)
  equal('associations are not served', 404, await code(c.getAssociationsByResourceName('orders', '-', null, [], null, 0, -1)))
  equal('deleteSubjectVersion', [2, 2], [await c.deleteSubjectVersion(subject, 2, false), await c.deleteSubjectVersion(subject, 2, true)])
  equal('deleteSubject', [[1], [1]], [await c.deleteSubject(subject, false), await c.deleteSubject(subject, true)])
}

module.exports = { connect, register, serialize, deserialize, admin }
