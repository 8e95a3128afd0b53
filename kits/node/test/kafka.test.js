const assert = require('node:assert/strict')
const { mkdtempSync, rmSync } = require('node:fs')
const { tmpdir } = require('node:os')
const { join } = require('node:path')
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
  const kafka = await Kafka.start({ topics: ['orders:3'], schemas: { 'orders-value': join(__dirname, 'order.avsc') } })
  const client = new Client({ brokers: kafka.brokers, logLevel: logLevel.NOTHING })
  const producer = client.producer()
  await producer.connect()
  for (let number = 0; number < 100; number++) {
    await producer.send({ topic: 'orders', messages: [{ value: String(number) }] })
    if (number === 50) await kafka.kill({ leader: 'orders/0' })
  }
  assert.deepEqual(await read(client, 'orders', 100), [...Array(100).keys()])
  assert.deepEqual(await (await fetch(`${kafka.schemaRegistry}/subjects`)).json(), ['orders-value'])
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

const oneNode = options => Kafka.start({ combined: 1, topics: ['t:1'], ...options })
const clientOf = kafka => new Client({ brokers: kafka.brokers, clientId: 'shop', logLevel: logLevel.NOTHING })
const stored = (kafka, ...options) => kafka.run('consume', 't', '--from-beginning', '--exit-at-end', '--null', 'null', ...options)

async function send(kafka, value, acks = -1) {
  const producer = clientOf(kafka).producer()
  await producer.connect()
  await producer.send({ topic: 't', acks, messages: [{ key: 'k', value }] }).finally(() => producer.disconnect())
}

test('records stay for seven days', async () => {
  const kafka = await oneNode()
  await send(kafka, 'old')
  await kafka.advance('6d')
  assert.equal(await stored(kafka), 'old\n')
  await kafka.advance(2 * 86_400_000)
  assert.equal(await stored(kafka), '')
  await send(kafka, 'new')
  await kafka.advance('1h')
  assert.equal(await stored(kafka), 'new\n')
  await kafka.stop()
})

test('a tombstone is removed', async () => {
  const kafka = await oneNode({ config: { 'log.cleanup.policy': 'compact' } })
  await send(kafka, 'old')
  await send(kafka, null)
  await kafka.compact('t')
  assert.equal(await stored(kafka), 'null\n')
  await kafka.advance('2d')
  assert.equal(await stored(kafka), '')
  await kafka.stop()
})

test('the offsets of a group expire', async () => {
  const kafka = await oneNode({ config: { 'log.retention.ms': -1 } })
  await send(kafka, 'one')
  assert.equal(await stored(kafka, '--group', 'g'), 'one\n')
  assert.equal(await stored(kafka, '--group', 'g'), '')
  await kafka.advance('8d')
  assert.equal(await stored(kafka, '--group', 'g'), 'one\n')
  await kafka.stop()
})

test('a transaction times out', async t => {
  const kafka = await oneNode()
  const producer = clientOf(kafka).producer({ transactionalId: 'slow' })
  t.after(() => producer.disconnect())
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 't', messages: [{ value: 'aborted' }] })
  await send(kafka, 'later')
  await kafka.advance('2m')
  assert.equal(await stored(kafka, '--isolation-level', 'read_committed'), 'later\n')
  await assert.rejects(transaction.commit(), /old epoch/)
  await kafka.stop()
})

test('a broker that is cut off is fenced', async () => {
  const kafka = await Kafka.start()
  await kafka.cut(3)
  await kafka.advance('10s')
  const { brokers } = JSON.parse(await kafka.run('brokers', 'list', '--output', 'json'))
  assert.deepEqual(brokers.filter(it => it.fenced).map(it => it.id), [3])
  await kafka.stop()
})

test('a cluster starts from a saved fixture', async t => {
  const dir = mkdtempSync(join(tmpdir(), 'fixture-'))
  t.after(() => rmSync(dir, { recursive: true }))
  const kafka = await oneNode()
  await send(kafka, 'one')
  await kafka.save(join(dir, 'saved'))
  await kafka.stop()
  const copy = await Kafka.start({ combined: 1, fixture: join(dir, 'saved') })
  assert.equal(await stored(copy), 'one\n')
  await copy.stop()
})

test('weak acks are a finding', async () => {
  const kafka = await oneNode({ report: true })
  assert.deepEqual(await kafka.findings(), [])
  await send(kafka, 'one', 1)
  const found = (await kafka.findings()).filter(it => it.kind === 'weak-acks')
  assert.deepEqual(found.map(it => [it.level, it.client, it.count]), [['at-risk', 'shop', 1]])
  await kafka.stop()
})

test('a strict cluster fails at its end under chaos', async () => {
  const kafka = await Kafka.start({ topics: ['t:1'], chaos: true, strict: true })
  await send(kafka, 'one', 1)
  await assert.rejects(kafka.stop(), /set acks=all[^]*--chaos --seed/)
})

test('a hold is in force until heal', async () => {
  const kafka = await oneNode()
  await kafka.hold('produce', 't', { executed: true })
  assert.match(await kafka.run('status'), /produce of 't' is held after/)
  await kafka.stop()
})
