// kafkajs.js -- @kafkajs/confluent-schema-registry.
'use strict'

const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry')

function connect(host, { user, password, token }, agent) {
  const auth = user && !token ? { username: user, password } : undefined
  const bearer = () => ({ request: request => request.enhance({ headers: { Authorization: `Bearer ${token}` } }) })
  const options = { JSON: { validateSchema: false } } // Compiling the meta-schema for each schema is slow.
  return new SchemaRegistry({ host, auth, agent, middlewares: token ? [bearer] : [], retry: { retries: 0 } }, options)
}

// By default it also sets the level of each new subject, which a producer has no right to do.
async function register(client, { subject, format, files }) {
  const registered = {}
  for (const file of files) {
    const references = file.imports.map(name => ({ name, subject: name, version: registered[name].version }))
    const options = { subject: file === files.at(-1) ? subject : file.name, updateConfig: false }
    registered[file.name] = await client.register({ type: format, schema: file.text, references }, options)
  }
  return registered[files.at(-1).name].id
}

// It omits the message index of Protobuf. Applications with other readers insert it; `omits_index` does not.
async function serialize(client, request) {
  const { subject, format, files, value, mode } = request
  const id = await {
    register: () => register(client, request),
    'look up': () => client.getRegistryIdBySchema(subject, { type: format, schema: files.at(-1).text }),
    latest: () => client.getLatestSchemaId(subject),
  }[mode]()
  if (format !== 'PROTOBUF') return client.encode(id, value)
  const data = await client.encode(id, (await client.getSchema(id)).message.fromObject(value))
  return request.omits_index ? data : Buffer.concat([data.subarray(0, 5), Buffer.of(0), data.subarray(5)])
}

// As in Confluent's registry, the text of a descriptor has a list of entries in place of a map.
async function deserialize(client, topic, record) {
  const value = JSON.parse(JSON.stringify(await client.decode(record.value)))
  if (Array.isArray(value.counts)) value.counts = Object.fromEntries(value.counts.map(entry => [entry.key, entry.value]))
  return value
}

async function admin(c, equal) {
  const subject = 'shop.KafkaJS'
  const record = (...fields) => ({ type: 'record', name: 'KafkaJS', namespace: 'shop', fields })
  const [second, broken] = [record({ name: 'a', type: 'int', default: 0 }), record({ name: 'b', type: 'int' })]
  const one = await c.register(record(), { compatibility: 'FULL' })
  const two = await c.register(second, { compatibility: 'FULL' })
  equal('register sets the level', { compatibilityLevel: 'FULL' }, (await c.api.Subject.config({ subject })).data())
  equal('an incompatible schema', 409, await c.register(broken, { compatibility: 'FULL' }).catch(error => error.status))
  equal('getRegistryId', one.id, await c.getRegistryId(subject, 1))
  equal('getRegistryIdBySchema', two.id, await c.getRegistryIdBySchema(subject, second))
  equal('getLatestSchemaId', two.id, await c.getLatestSchemaId(subject))
  equal('all', true, (await c.api.Subject.all()).data().includes(subject))
  equal('compatible', { is_compatible: false }, (await c.api.Subject.compatible({ subject, body: { schema: JSON.stringify(broken) } })).data())
}

module.exports = { connect, register, serialize, deserialize, admin }
