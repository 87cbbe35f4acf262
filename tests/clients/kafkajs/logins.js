// logins.js -- the requests of lib/agent.py that have a login, with KafkaJS.
'use strict'

const fs = require('fs')
const { Kafka, Partitioners, logLevel } = require('kafkajs')

function connect({ bootstrap, mechanism, user, password, token, ca, identity }) {
  const ssl = { ca: fs.readFileSync(ca) }
  const common = { brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, reauthenticationThreshold: 500 }
  if (!mechanism) return new Kafka({ ...common, ssl: { ...ssl, key: fs.readFileSync(identity), cert: fs.readFileSync(identity) } })
  const oauthBearerProvider = async () => ({ value: token })
  return new Kafka({ ...common, ssl, sasl: { mechanism: mechanism.toLowerCase(), username: user, password, oauthBearerProvider } })
}

async function send({ login, topic, values, pause_ms: pause }) {
  const producer = connect(login).producer({ createPartitioner: Partitioners.DefaultPartitioner })
  try {
    await producer.connect()
    for (const [i, value] of values.entries()) {
      if (i > 0) await new Promise(done => setTimeout(done, pause))
      await producer.send({ topic, messages: [{ partition: i % 3, value }] })
    }
  } finally {
    await producer.disconnect()
  }
}

// The consumer commits after each batch.
async function read({ login, topic, group: groupId, count }) {
  const consumer = connect(login).consumer({ groupId, maxWaitTimeInMs: 50 })
  const values = []
  try {
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await new Promise((done, fail) => {
      consumer.on(consumer.events.CRASH, event => fail(event.payload.error))
      consumer.on(consumer.events.END_BATCH_PROCESS, () => values.length >= count && done())
      consumer.run({ eachMessage: async ({ message }) => values.push(String(message.value)) }).catch(fail)
    })
  } finally {
    await consumer.disconnect()
  }
  return { values }
}

module.exports = { secure_send: send, secure_read: read }
