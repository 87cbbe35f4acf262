// agent.js CLIENT -- the agent for confluent.js or kafkajs.js. KafkaJS carries the records of both. See ../README.md for the requests.
'use strict'

const fs = require('fs')
const https = require('https')
const readline = require('readline')
const { Kafka, KafkaJSError, Partitioners, logLevel } = require('kafkajs')
const Runner = require('kafkajs/src/consumer/runner')
const client = require(`./${process.argv[2]}`)

const RETRY = { initialRetryTime: 100, maxRetryTime: 300, retries: 60 }
const producers = new Map()
const describe = error => `${error.errorCode ?? error.status ?? error.type ?? error.name} ${error.message}`

// If the brokers change while a consumer stops, KafkaJS starts new fetchers, which spin and block the event loop. An error ends them.
const fetchFrom = Runner.prototype.fetch
Runner.prototype.fetch = function (nodeId) {
  return this.running ? fetchFrom.call(this, nodeId) : Promise.reject(new KafkaJSError('the consumer has stopped'))
}

function tls({ ca, identity }) {
  const own = identity && fs.readFileSync(identity)
  return ca && { ca: fs.readFileSync(ca), key: own, cert: own }
}

function kafka(login) {
  const sasl = login.user && { mechanism: 'plain', username: login.user, password: login.password }
  return new Kafka({ brokers: login.bootstrap.split(','), ssl: tls(login), sasl, retry: RETRY, connectionTimeout: 10000, logLevel: logLevel.NOTHING })
}

// Each request has new clients, whose caches are empty. KafkaJS's client takes one URL, and Confluent's fails if the last of several is
// down. So this does what a load balancer would: after a broken connection it takes the next broker.
function registry(login) {
  const agent = login.ca && new https.Agent({ ...tls(login), keepAlive: true })
  const clients = []
  let at = 0
  return async action => {
    for (let left = 2 * login.urls.length; ; at = (at + 1) % login.urls.length) {
      try {
        return await action((clients[at] ??= client.connect(login.urls[at], login, agent)))
      } catch (error) {
        if (--left === 0 || !/ECONN|EPIPE|socket|aborted/.test(`${error.code} ${error.message}`)) throw error
      }
    }
  }
}

// KafkaJS gives up after some results of a kill, such as a connection that breaks during a login. Then `action` makes a new client.
async function despiteKill(action) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await action()
    } catch (error) {
      let cause = error
      while (cause.cause) cause = cause.cause
      const isRefusal = cause.name === 'KafkaJSProtocolError' && !cause.retriable
      const isWrongLogin = cause.name === 'KafkaJSSASLAuthenticationError' && !/connect|timed out/i.test(cause.message)
      if (attempt === 5 || !cause.name.startsWith('KafkaJS') || isRefusal || isWrongLogin) throw error
      console.error(`trying again after ${describe(error)}`)
    }
  }
}

async function write(request) {
  const { login, topic } = request
  const { message, shared } = await registry(login)(async c => {
    const headers = {}
    const message = { value: await client.serialize(c, request, headers), headers }
    return { message, shared: await client.deserialize(c, topic, message, request) }
  })
  const cluster = `${login.bootstrap} ${login.ca}` // A later cluster may have the same ports.
  await despiteKill(async () => {
    const producer = producers.get(cluster) ?? kafka(login).producer({ createPartitioner: Partitioners.DefaultPartitioner })
    try {
      if (!producers.delete(cluster)) await producer.connect()
      await producer.send({ topic, messages: [message] })
      producers.set(cluster, producer)
    } catch (error) {
      await producer.disconnect().catch(console.error)
      throw error
    }
  })
  return { shared }
}

let groupCount = 0

// After a failure, a record may come again. Each attempt has its own group, which waits for no earlier member.
async function readOnce({ login, topics, types }) {
  const use = registry(login)
  const groupId = `readers-${process.pid}-${groupCount++}`
  const consumer = kafka(login).consumer({ groupId, maxWaitTimeInMs: 100, retry: { ...RETRY, restartOnFailure: async () => false } })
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
      consumer.on(consumer.events.CRASH, ({ payload }) => fail(payload.error))
      consumer.run({ autoCommit: false, eachMessage }).catch(fail)
    })
  } finally {
    await consumer.disconnect().catch(console.error)
  }
  return { values }
}

const read = request => despiteKill(() => readOnce(request))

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
