const assert = require('node:assert/strict')
const { spawnSync } = require('node:child_process')
const { join } = require('node:path')
const { test } = require('node:test')
const { Kafka: Client, logLevel } = require('kafkajs')
const { Kafka } = require('..')

async function read(client, topic, count) {
  const consumer = client.consumer({ groupId: 'test', maxWaitTimeInMs: 100 })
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

test('weak acks are a finding', async () => {
  const kafka = await oneNode({ report: true })
  assert.deepEqual(await kafka.findings(), [])
  await send(kafka, 'one', 1)
  const found = (await kafka.findings()).filter(it => it.kind === 'weak-acks')
  assert.deepEqual(found.map(it => [it.level, it.client, it.count]), [['at-risk', 'shop', 1]])
  await kafka.stop()
})

test('an unknown option is an error', async () => {
  await assert.rejects(Kafka.use({ topic: ['orders:3'] }, () => {}), /no option 'topic': use topics/)
  await assert.rejects(Kafka.start({ topics: { orders: 3 } }), /must be a list/)
  await assert.rejects(oneNode({ config: new Map([['unheard.of', 1]]) }), /unheard.of/)
  await assert.rejects(oneNode({ allow: ['week-acks'] }), /invalid value 'week-acks'/)
  await assert.rejects(Kafka.attach({ strict: true }), /no options/)
  await Kafka.use({ combined: 1 }, kafka => {
    assert.throws(() => kafka.hold('produce', 't', { execute: true }), /no option 'execute'/)
  })
})

test('start and the selectors refuse fields that are not theirs', async () => {
  await assert.rejects(oneNode({ strcit: true }), /no option 'strcit'/)
  await Kafka.use({ combined: 1 }, async kafka => {
    await assert.rejects(async () => kafka.kill({ controller: true, staydown: true }), /no option 'staydown'/)
  })
})

test('a missing program is an error with its remedy', () => {
  const options = { cwd: __dirname, env: { KRAFT: join(__dirname, 'absent') }, encoding: 'utf8' }
  assert.match(spawnSync(process.execPath, ['-e', "require('..').Kafka.start()"], options).stderr, /ENOENT. Install it, or set KRAFT/)
})

test('a client with a certificate is judged when the cluster is disposed of', async () => {
  const kafka = await oneNode({ secure: true, strict: true })
  const producer = new Client({ ...await kafka.clientConfig(), logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  await producer.send({ topic: 't', acks: 1, messages: [{ value: 'one' }] }).finally(() => producer.disconnect())
  await assert.rejects(kafka[Symbol.asyncDispose](), /set acks=all/)
})

test('the command of a kit from a clone is the installed one', () => {
  const bin = join(__dirname, '../bin')
  const version = KRAFT => spawnSync('kraft', ['version'], { env: { KRAFT, PATH: `${bin}:/usr/bin:/bin` }, encoding: 'utf8' })
  assert.match(version(process.env.KRAFT).stdout, /^kraft/)
  assert.match(version(join(bin, 'kraft')).stderr, /Install kraft, or set KRAFT/)
})

test('a proxy in the environment is not for the schema registry', () => {
  const script = `require(${JSON.stringify(join(__dirname, '..'))}).Kafka.use({ combined: 1 }, () => console.log(process.env.no_proxy))`
  const env = { ...process.env, http_proxy: 'http://127.0.0.1:1', no_proxy: '', NO_PROXY: 'example.org' }
  assert.equal(spawnSync(process.execPath, ['-e', script], { env, encoding: 'utf8' }).stdout, 'example.org,127.0.0.1\n')
})
