// Applications on kafkajs. Arguments: a name, `faulty` or `fixed`, seconds.

const { setTimeout: sleep } = require("node:timers/promises")
const { Kafka, Partitioners, logLevel } = require("kafkajs")

const brokers = process.env.KAFKA_BOOTSTRAP_SERVERS.split(",")
const retry = { initialRetryTime: 100, maxRetryTime: 1000, retries: 30 }
const client = (clientId) => new Kafka({ clientId, brokers, retry, logLevel: logLevel.ERROR })

async function writeOrders(seconds, { topic = "orders", idempotent = true } = {}) {
  const producer = client("shop").producer({ idempotent, retry, createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  const end = Date.now() + seconds * 1000
  for (let number = 1; Date.now() < end; number++) {
    await producer.send({ topic, messages: [{ key: `${number}`, value: `order ${number}` }] })
    await sleep(20)
  }
  await producer.disconnect()
}

/** Commits after each record: its offset plus `step`. */
async function bill(seconds, step = 1) {
  const consumer = client("biller").consumer({
    groupId: "billing",
    sessionTimeout: 6000,
    heartbeatInterval: 500,
    maxWaitTimeInMs: 200,
    // A commit is retried at the old coordinator. After the last retry the consumer restarts, and finds the new one.
    retry: { ...retry, retries: 3 },
  })
  await consumer.connect()
  await consumer.subscribe({ topics: ["orders"], fromBeginning: true })
  await consumer.run({
    autoCommit: false,
    eachMessage: ({ topic, partition, message }) =>
      consumer.commitOffsets([{ topic, partition, offset: `${Number(message.offset) + step}` }]),
  })
  await sleep(seconds * 1000)
  await consumer.disconnect()
}

const applications = {
  // Retries without idempotence, which is the library's default.
  "no-idempotence": (isFixed, seconds) => writeOrders(seconds, { idempotent: isFixed }),
  // Commits the offset of the processed record, instead of the next one.
  "commit-same-offset": (isFixed, seconds) => Promise.all([writeOrders(seconds), bill(seconds, isFixed ? 1 : 0)]),
  // The producer has another spelling than the consumer.
  "misspelt-topic": (isFixed, seconds) =>
    Promise.all([writeOrders(seconds, { topic: isFixed ? "orders" : "oders" }), bill(seconds)]),
}

const [name, variant, seconds] = process.argv.slice(2)
applications[name](variant === "fixed", Number(seconds)).then(
  // After a failover the library can keep the process alive, although all clients have disconnected.
  () => process.exit(0),
  (error) => {
    console.error(error)
    process.exit(1)
  },
)
