// transactions.js -- the agent's transactional requests (see lib/agent.py).
'use strict'

const { randomUUID } = require('crypto')
const { setTimeout: sleep } = require('timers/promises')
const { Kafka, Partitioners, logLevel } = require('kafkajs')

const QUIET_MS = 200
const logCreator = () => ({ log }) => console.error(JSON.stringify(log)) // Standard output is for responses.
const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.WARN, logCreator })
const valuesOf = messages => messages.map(m => m.value.toString())
let producer, transaction

async function close() {
  await producer?.disconnect()
}

async function init({ id }) {
  await close()
  producer = kafka.producer({
    transactionalId: id,
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  })
  await producer.connect()
}

async function begin() {
  transaction = await producer.transaction()
}

async function send({ topic, value }) {
  await transaction.send({ topic, messages: [{ value }] })
}

async function commit() {
  await transaction.commit()
}

async function abort() {
  await transaction.abort()
}

// Calls use(messages) while the consumer is still a member of its group.
async function consume(settings, topic, count, use) {
  const consumer = kafka.consumer({ maxWaitTimeInMs: 50, ...settings })
  const messages = []
  await consumer.connect()
  try {
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ autoCommit: false, eachMessage: async ({ message }) => messages.push(message) })
    let before
    do {
      before = messages.length
      await sleep(QUIET_MS)
    } while (messages.length < count || messages.length > before)
    await use?.(messages)
    return { values: valuesOf(messages) }
  } finally {
    await consumer.disconnect()
  }
}

function read({ topic, isolation, count }) {
  return consume({ groupId: randomUUID(), readUncommitted: isolation === 'read_uncommitted' }, topic, count)
}

async function copy({ group, topic, to, count, commit: commits }) {
  return consume({ groupId: group }, topic, count, async messages => {
    await begin()
    for (const value of valuesOf(messages)) await send({ topic: to, value })
    const offset = String(Number(messages.at(-1).offset) + 1)
    await transaction.sendOffsets({ consumerGroupId: group, topics: [{ topic, partitions: [{ partition: 0, offset }] }] })
    await (commits ? commit() : abort())
  })
}

module.exports = { close, operations: { init, begin, send, commit, abort, read, copy } }
