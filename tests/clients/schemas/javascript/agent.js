// agent.js CLIENT -- the agent for confluent.js or kafkajs.js. KafkaJS carries the records of both. See ../README.md for the requests.
'use strict'

const fs = require('fs')
const https = require('https')
const readline = require('readline')
const { Kafka, Partitioners, logLevel } = require('kafkajs')
const client = require(`./${process.argv[2]}`)

const producers = new Map()
const describe = error => `${error.errorCode ?? error.status ?? error.type ?? error.name} ${error.message}`

function tls({ ca, identity }) {
  const own = identity && fs.readFileSync(identity)
  return ca && { ca: fs.readFileSync(ca), key: own, cert: own }
}

function kafka(login) {
  const sasl = login.user && { mechanism: 'plain', username: login.user, password: login.password }
  const retry = { initialRetryTime: 100, maxRetryTime: 300, retries: 200 }
  return new Kafka({ brokers: login.bootstrap.split(','), ssl: tls(login), sasl, retry, connectionTimeout: 10000, logLevel: logLevel.NOTHING })
}

// Each request has new clients, whose caches are empty. KafkaJS's client takes one URL, and Confluent's fails if the last of several is
// down. So this does what a load balancer would: after a broken connection it takes the next broker.
function registry(login) {
  const agent = login.ca && new https.Agent({ ...tls(login), keepAlive: true })
  const clients = []
  let at = 0
  return async action => {
    for (; ; at++) {
      try {
        return await action((clients[at] ??= client.connect(login.urls[at], login, agent)))
      } catch (error) {
        if (at === login.urls.length - 1 || !/ECONN|EPIPE|socket|aborted/.test(error.message)) throw error
      }
    }
  }
}

async function write(request) {
  const { login, topic } = request
  const headers = {}
  const value = await registry(login)(c => client.serialize(c, request, headers))
  const cluster = `${login.bootstrap} ${login.ca}` // A later cluster may have the same ports.
  if (!producers.has(cluster)) {
    producers.set(cluster, kafka(login).producer({ createPartitioner: Partitioners.DefaultPartitioner }))
    await producers.get(cluster).connect()
  }
  await producers.get(cluster).send({ topic, messages: [{ value, headers }] })
}

let groupCount = 0

// After a failure, a record may come again.
async function read({ login, topics, types }) {
  const use = registry(login)
  const consumer = kafka(login).consumer({ groupId: `readers-${process.pid}-${groupCount++}`, maxWaitTimeInMs: 100 })
  const values = Object.fromEntries(Object.keys(topics).map(topic => [topic, []]))
  try {
    await consumer.connect()
    await consumer.subscribe({ topics: Object.keys(topics), fromBeginning: true })
    await new Promise((done, fail) => {
      const eachMessage = async ({ topic, message }) => {
        const value = use(c => client.deserialize(c, topic, message, types[topic]))
        values[topic][Number(message.offset)] = await value.catch(error => ({ error: describe(error) }))
        if (Object.entries(topics).every(([name, count]) => values[name].length >= count)) done()
      }
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || fail(payload.error))
      consumer.run({ autoCommit: false, eachMessage }).catch(fail)
    })
  } finally {
    await consumer.disconnect()
  }
  return { values }
}

async function admin({ login }) {
  const claims = []
  await registry(login)(c => client.admin(c, (...claim) => claims.push(claim)))
  return { claims }
}

async function register(request) {
  await registry(request.login)(c => client.register(c, request))
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(line)
    const response = await { register, write, read, admin }[request.op](request).catch(error => {
      console.error(error.stack)
      return { error: describe(error) }
    })
    console.log(JSON.stringify(response ?? {}))
  }
  process.exit(0)
}

main()
