// Confluent's serializers for JavaScript. ../programs.py describes the arguments, input and output.
// The third argument names the module that reaches the topics: @confluentinc/kafka-javascript or kafkajs.

const { createInterface } = require("node:readline")
const { setTimeout: sleep } = require("node:timers/promises")
const { createFileRegistry, fromBinary, fromJson, toJson } = require("@bufbuild/protobuf")
const { FileDescriptorSetSchema } = require("@bufbuild/protobuf/wkt")
const avro = require("avsc")
const serdes = require("@confluentinc/schemaregistry")

const [bootstrap, url, transport] = process.argv.slice(2)
const { VALUE } = serdes.SerdeType
// By default it waits for ever, and with a lock, for a broker that is paused in the middle of a request.
const registry = new serdes.SchemaRegistryClient({ baseURLs: [url], createAxiosDefaults: { timeout: 15000 } })

const isNative = transport !== "kafkajs"
const { CompressionCodecs, CompressionTypes, Kafka, logLevel } = isNative ? require(transport).KafkaJS : require(transport)
// franz-go compresses by default.
if (!isNative) CompressionCodecs[CompressionTypes.Snappy] = require("kafkajs-snappy")
const settings = (all) => (isNative ? { kafkaJS: all } : all)
// Both would log to the standard output.
const kafka = new Kafka(settings({ brokers: bootstrap.split(","), logLevel: logLevel.NOTHING }))
let producing

function say(event, key, more) {
  console.log(JSON.stringify({ event, key, ...more }))
}

/** Returns whether another attempt may succeed. */
function report(step, key, error) {
  const passing = step === "produce" || error.status >= 500 || (error.isAxiosError === true && !error.response)
  say("failed", key, { step, passing, why: `${error.errorCode ?? error.code ?? error.name}: ${error.message}` })
  return passing
}

/** A function from further settings to a serializer, and the value in the form that it takes. */
async function prepared(job) {
  if (job.type === "PROTOBUF") {
    const types = createFileRegistry(fromBinary(FileDescriptorSetSchema, Buffer.from(job.descriptors, "base64")))
    const serializer = (more) => new serdes.ProtobufSerializer(registry, VALUE, { autoRegisterSchemas: true, registry: types, ...more })
    return [serializer, fromJson(types.getMessage(job.message), job.value)]
  }
  // These two would derive a schema from the value, which has no references.
  const name = job.reference
  const { version } = await registry.registerFullResponse(name, { schemaType: job.type, schema: job.referenced }, false)
  const schema = { schemaType: job.type, schema: job.schema, references: [{ name, subject: name, version }] }
  const useSchemaId = await registry.register(`${job.topic}-value`, schema, false)
  say("registered", job.key, { id: useSchemaId })
  const Serializer = job.type === "AVRO" ? serdes.AvroSerializer : serdes.JsonSerializer
  return [(more) => new Serializer(registry, VALUE, { useSchemaId, validate: true, ...more }), job.value]
}

async function write(job) {
  let step = "register"
  try {
    const [serializer, value] = await prepared(job)
    const prefixed = await serializer({}).serialize(job.topic, value)
    say("registered", job.key, { id: prefixed.readInt32BE(1) })
    const headers = {}
    const bare = await serializer({ schemaIdSerializer: serdes.HeaderSchemaIdSerializer }).serialize(job.topic, value, headers)
    const messages = [{ key: `${job.key} prefix`, value: prefixed }, { key: `${job.key} header`, value: bare, headers }]
    step = "produce"
    producing ??= (async (producer) => (await producer.connect(), producer))(kafka.producer())
    await (await producing).send({ topic: job.topic, messages })
    for (const { key } of messages) say("written", key)
  } catch (error) {
    report(step, job.key, error)
  }
}

/** A function from a record's topic, value and headers to plain JSON. */
function decoder(type) {
  if (type !== "PROTOBUF") {
    const Deserializer = type === "AVRO" ? serdes.AvroDeserializer : serdes.JsonDeserializer
    const deserializer = new Deserializer(registry, VALUE, { validate: true })
    return (...record) => deserializer.deserialize(...record)
  }
  const deserializer = new serdes.ProtobufDeserializer(registry, VALUE, {})
  return async (...record) => {
    const message = await deserializer.deserialize(...record)
    return toJson(deserializer.fileRegistry.getMessage(message.$typeName), message)
  }
}

async function follow(job) {
  const decoders = Object.fromEntries(job.topics.map((it) => [it.topic, decoder(it.type)]))
  const start = { fromBeginning: true }
  // By default kafkajs lets an idle broker hold up the records of the others for five seconds.
  const consumer = kafka.consumer(settings({ groupId: job.key, ...(isNative ? start : { maxWaitTimeInMs: 200 }) }))
  if (!isNative) {
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      if (payload.restart) return
      console.error(payload.error)
      process.exit(1)
    })
  }
  await consumer.connect()
  await consumer.subscribe({ topics: Object.keys(decoders), ...(!isNative && start) })
  await consumer.run({
    async eachMessage({ topic, message }) {
      const key = message.key.toString()
      for (;;) {
        try {
          return say("read", key, { value: await decoders[topic](topic, message.value, message.headers) })
        } catch (error) {
          if (!report("read", key, error)) return
          await sleep(100)
        }
      }
    },
  })
}

/** As `decoder`, but the value is encoded again. Without a type of our own, avsc refuses longs beyond 53 bits. */
function avroRecoder() {
  const long = avro.types.LongType.__with({
    fromBuffer: (bytes) => bytes.readBigInt64LE(),
    toBuffer: (number) => Buffer.from(BigInt64Array.of(number).buffer),
    fromJSON: BigInt,
    toJSON: Number,
    isValid: (number) => typeof number === "bigint",
    compare: (one, other) => Math.sign(Number(one - other)),
  })
  const typeHook = (schema) => ((schema.type ?? schema) === "long" ? long : undefined)
  const deserializer = new serdes.AvroDeserializer(registry, VALUE, { typeHook, wrapUnions: true })
  return async (topic, bytes) => {
    const value = await deserializer.deserialize(topic, bytes)
    const [type] = await deserializer.toType(await registry.getBySubjectAndId(`${topic}-value`, bytes.readInt32BE(1)))
    return type.toBuffer(value).toString("hex")
  }
}

async function decode(job) {
  const decoded = job.type === "AVRO" ? avroRecoder() : decoder(job.type)
  try {
    const value = []
    for (const hex of job.values) value.push(await decoded(job.topic, Buffer.from(hex, "hex")))
    say("read", job.key, { value })
  } catch (error) {
    report("read", job.key, error)
  }
}

createInterface({ input: process.stdin })
  .on("line", (line) => {
    const job = JSON.parse(line)
    return { write, follow, decode }[job.do](job)
  })
  .on("close", () => process.exit())
