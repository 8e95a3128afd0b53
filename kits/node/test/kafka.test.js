const assert = require('node:assert/strict')
const { test } = require('node:test')
const { Kafka: Client, logLevel } = require('kafkajs')
const { Kafka } = require('..')

async function read(client, topic, count) {
  const consumer = client.consumer({ groupId: 'test' })
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  const values = []
  await new Promise((resolve, reject) => consumer.run({
    eachMessage: async ({ message }) => values.push(Number(message.value)) === count && resolve()
  }).catch(reject))
  await consumer.disconnect()
  return values.sort((a, b) => a - b)
}

test('records survive the death of their leader', async () => {
  const kafka = await Kafka.start({ topics: ['orders:3'] })
  const client = new Client({ brokers: kafka.brokers, logLevel: logLevel.NOTHING })
  const producer = client.producer()
  await producer.connect()
  for (let number = 0; number < 100; number++) {
    await producer.send({ topic: 'orders', messages: [{ value: String(number) }] })
    if (number === 50) await kafka.kill({ leader: 'orders/0' })
  }
  assert.deepEqual(await read(client, 'orders', 100), [...Array(100).keys()])
  await producer.disconnect()
  await kafka.stop()
})

test('a producer survives errors and a slow network', async () => {
  const kafka = await Kafka.start({ topics: ['orders:1'] })
  await kafka.slow(1, '50ms')
  await kafka.cut(2, 3)
  await kafka.heal()
  await kafka.answer('produce', 'orders/0', 'NOT_LEADER_OR_FOLLOWER', 2)
  const client = new Client({ brokers: kafka.brokers, logLevel: logLevel.NOTHING })
  const producer = client.producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: '7' }] })
  assert.deepEqual(await read(client, 'orders', 1), [7])
  await producer.disconnect()
  await kafka.stop()
})

test('a wrong setting is an error with its reason', async () => {
  await assert.rejects(Kafka.start({ config: { 'num.partitions': 'four' } }), /num.partitions/)
})

test('a new broker replaces an old one', async () => {
  const kafka = await Kafka.start({ topics: ['orders:2'] })
  const [first] = kafka.brokers
  assert.equal(await kafka.add('broker'), 4)
  await kafka.balance()
  await kafka.remove(1)
  assert.ok(kafka.brokers.length === 3 && !kafka.bootstrap.includes(first))
  await kafka.stop()
})
