// Applications on kafkajs. Arguments: a name, `faulty` or `fixed`, seconds.

const { setTimeout: sleep } = require("node:timers/promises")
const { Kafka, KafkaJSNonRetriableError, Partitioners, logLevel } = require("kafkajs")

const brokers = process.env.KAFKA_BOOTSTRAP_SERVERS.split(",")
const retry = { initialRetryTime: 100, maxRetryTime: 1000, retries: 30 }
const client = (clientId) => new Kafka({ clientId, brokers, retry, logLevel: logLevel.ERROR })

async function writeOrders(until, { idempotent = true } = {}) {
  let isOver = false
  until.then(() => (isOver = true))
  const producer = client("shop").producer({ idempotent, retry, createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for (let number = 1; !isOver; number++) {
    await producer.send({ topic: "orders", messages: [{ key: `${number}`, value: `order ${number}` }] })
    await sleep(20)
  }
  await producer.disconnect()
}

/** Commits after each record: its offset plus `step`. A consumer that fails disconnects itself, and is replaced. */
async function bill(seconds, step) {
  const end = Date.now() + seconds * 1000
  while (Date.now() < end) {
    const consumer = client("biller").consumer({
      groupId: "billing",
      sessionTimeout: 6000,
      heartbeatInterval: 500,
      maxWaitTimeInMs: 200,
      // A commit is retried at the old coordinator. Only the next consumer finds the new one.
      retry: { ...retry, retries: 3, restartOnFailure: async () => false },
    })
    const ended = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve))
    await consumer.connect()
    await consumer.subscribe({ topics: ["orders"], fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      eachMessage: async ({ topic, partition, message }) => {
        await consumer.commitOffsets([{ topic, partition, offset: `${Number(message.offset) + step}` }])
        // In kafkajs 2.2.4, disconnect() spins for ever if the set of brokers changes at that moment.
        if (Date.now() >= end) throw new KafkaJSNonRetriableError("the time is over")
      },
    })
    await ended
  }
}

const applications = {
  // Retries without idempotence, which is the library's default.
  "no-idempotence": (isFixed, seconds) => writeOrders(sleep(seconds * 1000), { idempotent: isFixed }),
  // Commits the offset of the processed record, instead of the next one.
  "commit-same-offset": (isFixed, seconds) => writeOrders(bill(seconds, isFixed ? 1 : 0)),
}

// Nothing in kafkajs awaits the last requests of a consumer that has crashed.
process.on("unhandledRejection", (error) => {
  if (error.name !== "KafkaJSConnectionClosedError") throw error
})

const [name, variant, seconds] = process.argv.slice(2)
applications[name](variant === "fixed", Number(seconds)).then(
  // After a failover the library can keep the process alive, although all clients have disconnected.
  () => process.exit(0),
  (error) => {
    console.error(error)
    process.exit(1)
  },
)
