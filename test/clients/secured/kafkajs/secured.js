'use strict'
// KafkaJS with a login; test/interop/security/clients.go describes its command line.

const fs = require('node:fs')
const { Kafka, logLevel } = require('kafkajs')

const { task, brokers, ca, mechanism, user, password, topic, group, count } = JSON.parse(process.argv[2])
const kafka = new Kafka({
  brokers,
  ssl: { ca: [fs.readFileSync(ca)] },
  sasl: { mechanism, username: user, password },
  connectionTimeout: 10000,
  logLevel: logLevel.ERROR // Only the log says why a group has no coordinator.
})

async function produce () {
  const producer = kafka.producer()
  await producer.connect()
  const messages = Array.from({ length: count }, (_, i) => ({ key: `${i + 1}`, value: `${i + 1}` }))
  await producer.send({ topic, messages })
  await producer.disconnect()
}

async function consume () {
  const consumer = kafka.consumer({ groupId: group, maxWaitTimeInMs: 50 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await new Promise((resolve, reject) => {
    let read = 0
    consumer.on(consumer.events.CRASH, event => reject(event.payload.error))
    consumer.on(consumer.events.END_BATCH_PROCESS, () => read >= count && resolve())
    const eachMessage = async ({ message }) => {
      console.log('record', String(message.value))
      read++
    }
    consumer.run({ eachMessage }).catch(reject)
  })
  await consumer.disconnect()
}

({ produce, consume })[task]().catch(error => {
  console.error(error)
  process.exit(1)
})
