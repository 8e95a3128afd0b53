"""confluent-kafka logs in. See logins.py."""

import json
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

REFUSED = {
    KafkaError._AUTHENTICATION: "login refused",
    KafkaError.TOPIC_AUTHORIZATION_FAILED: "topic refused",
    KafkaError.GROUP_AUTHORIZATION_FAILED: "group refused",
}


def check(error):
    if error:
        raise KafkaException(error)


def use(properties, topic, name):
    """Writes records, and reads them in a group."""
    errors, delivered = [], []
    producer = Producer({**properties, "error_cb": errors.append})
    values = [f"{name} {number}" for number in range(10)]
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: delivered.append(error))
    while len(delivered) < len(values):
        producer.poll(0.1)
        # Without this librdkafka would try again until message.timeout.ms.
        for error in errors:
            check(error if error.code() in REFUSED else None)
    for error in delivered:
        check(error)
    consumer = Consumer({**properties, "group.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while values:
        if message := consumer.poll(1):
            check(message.error())
            if message.value().decode() in values:
                values.remove(message.value().decode())
    consumer.close()


def stay(properties, topic, name):
    """Writes on the same connections after their logins have expired."""
    errors, statistics = [], []
    more = {"error_cb": errors.append, "stats_cb": statistics.append, "statistics.interval.ms": 100}
    producer = Producer({**properties, **more})
    until = time.monotonic() + 5
    while time.monotonic() < until:
        producer.produce(topic, name, on_delivery=lambda error, _: check(error))
        producer.flush()
        producer.poll(0.1)
    for error in errors:
        check(error if error.code() in REFUSED else None)
    connects = [broker["connects"] for broker in json.loads(statistics[-1])["brokers"].values()]
    # Once more if a login was renewed too late, because the machine was busy.
    assert max(connects) <= 2, f"{connects} connections"


def config(words):
    properties = dict(word.split("=", 1) for word in words)
    if properties["sasl.mechanism"] == "OAUTHBEARER":
        token = properties.pop("sasl.password")
        properties["oauth_cb"] = lambda _: (token, time.time() + 3600)
    return properties


for line in sys.stdin:
    task, topic, name, *properties = line.rstrip("\n").split("\t")
    try:
        {"use": use, "stay": stay}[task](config(properties), topic, name)
        print("ok", flush=True)
    except KafkaException as failure:
        print(REFUSED.get(failure.args[0].code(), failure), flush=True)
