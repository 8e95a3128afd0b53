// The modules of Testcontainers for Node.js, with the names of the real images.
const assert = require('node:assert/strict')
const { test } = require('node:test')
const { KafkaContainer } = require('@testcontainers/kafka')
const { RedpandaContainer } = require('@testcontainers/redpanda')
const { Kafka, logLevel } = require('kafkajs')

async function producesAndConsumes(bootstrap) {
  const client = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
  const sent = Array.from({ length: 100 }, (_, number) => `order ${number}`)
  const producer = client.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: sent.map(value => ({ value })) })
  await producer.disconnect()
  const consumer = client.consumer({ groupId: 'readers' })
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true })
  const received = []
  await new Promise((resolve, reject) => consumer.run({
    eachMessage: async ({ message }) => received.push(String(message.value)) === sent.length && resolve()
  }).catch(reject))
  await consumer.disconnect()
  assert.deepEqual(received, sent)
}

// With KRaft the first response is UNKNOWN_TOPIC_OR_PARTITION, which kafkajs does not retry.
async function subscribesToANewTopic(bootstrap) {
  const consumer = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).consumer({ groupId: 'early' })
  await consumer.connect()
  await consumer.subscribe({ topics: ['new'] }).finally(() => consumer.disconnect())
}

test("takes the place of Confluent's image", { timeout: 60_000 }, async () => {
  for (const tag of ['7.6.0', '8.3.0']) {
    const began = performance.now()
    // Before 8 the module chooses ZooKeeper's mode.
    const container = await new KafkaContainer(`confluentinc/cp-kafka:${tag}`).start()
    console.log(`Node.js: ready after ${Math.round(performance.now() - began)} ms`)
    await producesAndConsumes(`${container.getHost()}:${container.getMappedPort(9093)}`)
    if (tag === '7.6.0') await subscribesToANewTopic(`${container.getHost()}:${container.getMappedPort(9093)}`)
    await container.stop()
  }
})

test("takes the place of Redpanda's image", { timeout: 60_000 }, async () => {
  const container = await new RedpandaContainer('redpandadata/redpanda:v25.2.4').start()
  await producesAndConsumes(container.getBootstrapServers())
  await subscribesToANewTopic(container.getBootstrapServers())
  await container.stop()
})
