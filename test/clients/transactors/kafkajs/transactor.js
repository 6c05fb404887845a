'use strict'
// KafkaJS: a transactional client that does what the lines of its input say;
// test/interop/harness/clientproc/process.go has the list.

const readline = require('node:readline')
const { Kafka, logLevel } = require('kafkajs')

const logCreator = () => ({ namespace, label, log }) => console.error(label, namespace, JSON.stringify(log))
const kafka = new Kafka({ clientId: 'transactor', brokers: process.argv[2].split(','), logLevel: logLevel.INFO, logCreator })
const recordsMax = 10 // per transaction of copy

let producer, transaction
let stop // ends a copy

const acts = {
  async open (transactionalId, timeout) {
    producer = kafka.producer({ transactionalId, transactionTimeout: +timeout, maxInFlightRequests: 1, idempotent: true })
    await producer.connect()
  },
  async begin () { transaction = await producer.transaction() },
  async send (topic, partition, first, last) {
    const messages = []
    for (let n = +first; n <= +last; n++) messages.push({ partition: +partition, value: String(n) })
    await transaction.send({ topic, messages })
  },
  async commit () { await transaction.commit() },
  async abort () { await transaction.abort() },

  async copy (groupId, from, to, standStillAt) {
    const consumer = kafka.consumer({ groupId, sessionTimeout: 6000, heartbeatInterval: 500, maxWaitTimeInMs: 100 })
    await consumer.connect()
    await consumer.subscribe({ topic: from, fromBeginning: true })
    const asked = new Promise(resolve => { stop = resolve })
    let count = 1
    const copied = new Promise((resolve, reject) => consumer.run({
      autoCommit: false,
      eachBatch: async ({ batch, isRunning, isStale }) => {
        let at = 0
        while (at < batch.messages.length && isRunning() && !isStale()) {
          const some = batch.messages.slice(at, at + recordsMax)
          const t = await producer.transaction()
          await t.send({ topic: to, messages: some.map(({ value }) => ({ partition: batch.partition, value })) })
          const offset = String(BigInt(some.at(-1).offset) + 1n)
          await t.sendOffsets({ consumerGroupId: groupId, topics: [{ topic: from, partitions: [{ partition: batch.partition, offset }] }] })
          if (count === +standStillAt) {
            console.log('ok')
            await new Promise(() => {})
          }
          if (count++ % 3 === 0) {
            await t.abort() // and the same again
          } else {
            await t.commit()
            at += some.length
          }
        }
      }
    }).catch(reject))
    await Promise.race([asked, copied])
    await consumer.disconnect()
  },

  async read (topic, partitions) {
    const values = Array.from({ length: +partitions }, () => [])
    const consumer = kafka.consumer({ groupId: `${topic}-read-${process.pid}`, maxWaitTimeInMs: 100 })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await new Promise((resolve, reject) => consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition, message }) => {
        values[partition].push(message.value.toString())
        if (values.every(v => v.at(-1) === '0')) resolve()
      }
    }).catch(reject))
    await consumer.disconnect()
    return values.map(v => v.join()).join(' ')
  }
}

const fenced = e => /PRODUCER_FENCED|INVALID_PRODUCER_EPOCH/.test(e.type) || (e.cause && fenced(e.cause))

readline.createInterface({ input: process.stdin }).on('line', async line => {
  const [name, ...words] = line.split(' ')
  if (name === 'stop') return stop()
  try {
    console.log('ok', await acts[name](...words) || '')
  } catch (e) {
    console.error(e)
    console.log(fenced(e) ? 'fenced' : 'failed', String(e).replaceAll('\n', ' '))
  }
}).on('close', () => process.exit())
