"""confluent-kafka for Python. ../programs.py describes its arguments, input and output."""

import base64
import json
import os
import sys
import threading
import time
import traceback

import httpx
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    SchemaRegistryError,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory
from google.protobuf.message import Message

bootstrap, url = sys.argv[1:3]
registry = SchemaRegistryClient({"url": url})
# Lost connections are expected.
brokers = {"bootstrap.servers": bootstrap, "log_level": 2}
producer = Producer(brokers)
output = threading.Lock()


def say(event, key, **more):
    with output:
        print(json.dumps({"event": event, "key": key, **more}), flush=True)


def report(step, key, error):
    """Returns whether another attempt may succeed."""
    is_passing = isinstance(error, httpx.TransportError) or isinstance(error, SchemaRegistryError) and error.http_status_code >= 500
    say("failed", key, step=step, passing=is_passing, why=f"{type(error).__name__}: {error}")
    return is_passing


def message_class(job):
    files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(job["descriptors"])).file
    some = next(iter(message_factory.GetMessages(files).values()))
    return message_factory.GetMessageClass(some.DESCRIPTOR.file.pool.FindMessageTypeByName(job["message"]))


def serialized(job):
    """The value and the headers of both records."""
    if job["type"] == "PROTOBUF":
        schema = message_class(job)
        value = json_format.ParseDict(job["value"], schema())
    else:
        name, value = job["reference"], job["value"]
        referenced = Schema(job["referenced"], job["type"])
        registry.register_schema(name, referenced)
        version = registry.lookup_schema(name, referenced).version
        schema = Schema(job["schema"], job["type"], [SchemaReference(name, name, version)])
    for conf in [{}, {"schema.id.serializer": header_schema_id_serializer}]:
        if job["type"] == "AVRO":
            serializer = AvroSerializer(registry, schema, conf=conf)
        else:
            serializer = (JSONSerializer if job["type"] == "JSON" else ProtobufSerializer)(schema, registry, conf=conf)
        context = SerializationContext(job["topic"], MessageField.VALUE, [])
        data = serializer(value, context)
        if not conf:
            say("registered", job["key"], id=int.from_bytes(data[1:5]))
        yield data, context.headers


def write(job):
    def delivered(error, message):
        if error:
            say("failed", job["key"], step="produce", passing=True, why=str(error))
        else:
            say("written", message.key().decode())
    try:
        records = list(serialized(job))
    except Exception as error:  # noqa: BLE001
        report("register", job["key"], error)
        return
    for place, (data, headers) in zip(["prefix", "header"], records, strict=True):
        producer.produce(job["topic"], data, f"{job['key']} {place}", headers=headers, on_delivery=delivered)


def deserializer(topic):
    match topic["type"]:
        case "AVRO":
            return AvroDeserializer(registry)
        case "JSON":
            return JSONDeserializer(None, schema_registry_client=registry)
    return ProtobufDeserializer(message_class(topic), schema_registry_client=registry)


def follow(job):
    deserializers = {it["topic"]: deserializer(it) for it in job["topics"]}
    consumer = Consumer({**brokers, "group.id": job["key"], "enable.auto.commit": False})
    consumer.assign([TopicPartition(it, 0, OFFSET_BEGINNING) for it in deserializers])
    while True:
        message = consumer.poll()
        assert not message.error(), message.error()
        key, context = message.key().decode(), SerializationContext(message.topic(), MessageField.VALUE, message.headers())
        while True:
            try:
                value = deserializers[message.topic()](message.value(), context)
                say("read", key, value=json_format.MessageToDict(value) if isinstance(value, Message) else value)
                break
            except Exception as error:  # noqa: BLE001
                if not report("read", key, error):
                    break
                time.sleep(0.1)


def deliver():
    while True:
        producer.poll(1)


def crash(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


threading.excepthook = crash
threading.Thread(target=deliver, daemon=True).start()
for job in map(json.loads, sys.stdin):
    threading.Thread(target={"write": write, "follow": follow}[job["do"]], args=[job], daemon=True).start()
os._exit(0)
