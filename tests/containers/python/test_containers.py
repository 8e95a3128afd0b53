"""Testcontainers for Python under the images' own names: with kraft's image in podman, and with --docker-api."""

import os

import pytest
import requests
from confluent_kafka import Consumer, Producer
from testcontainers.core.container import DockerContainer
from testcontainers.core.network import Network
from testcontainers.core.wait_strategies import LogMessageWaitStrategy
from testcontainers.kafka import KafkaContainer, RedpandaContainer

KAFKA = "confluentinc/cp-kafka:7.6.0"
REDPANDA = "redpandadata/redpanda:v25.2.4"
REGISTRY = "confluentinc/cp-schema-registry:7.6.0"


def first_order(kafka):
    consumer = Consumer({"bootstrap.servers": kafka.get_bootstrap_server(), "group.id": "g", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    record = consumer.poll(30)
    consumer.close()
    return record.value()


def registers_a_schema(url):
    assert requests.post(f"{url}/subjects/orders-value/versions", json={"schema": '"string"'}, timeout=30).json()["id"] == 1


@pytest.mark.parametrize("make", [lambda: KafkaContainer(KAFKA), lambda: KafkaContainer(KAFKA).with_kraft(),
                                  lambda: RedpandaContainer(REDPANDA)], ids=["zookeeper", "kraft", "redpanda"])
def test_a_record_comes_back(make):
    with make() as kafka:
        producer = Producer({"bootstrap.servers": kafka.get_bootstrap_server()})
        producer.produce("orders", b"one")
        assert producer.flush(30) == 0
        assert first_order(kafka) == b"one"


def test_redpanda_has_a_registry_and_rpk():
    with RedpandaContainer(REDPANDA) as redpanda:
        registers_a_schema(redpanda.get_schema_registry_address())
        assert b"_schemas" in redpanda.exec("rpk topic list --brokers localhost:29092").output


def test_confluents_registry_finds_kafka_by_its_alias():
    with Network() as network, KafkaContainer(KAFKA).with_network(network).with_network_aliases("kafka"):
        registry = DockerContainer(REGISTRY).with_network(network).with_exposed_ports(8081)
        registry.with_env("SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", "PLAINTEXT://kafka:9092")
        with registry.waiting_for(LogMessageWaitStrategy("Server started")):
            registers_a_schema(f"http://{registry.get_container_host_ip()}:{registry.get_exposed_port(8081)}")


@pytest.mark.skipif("REAL_IMAGE" not in os.environ, reason="needs a real engine")
@pytest.mark.parametrize("order", [1, -1], ids=["after", "before"])
def test_a_real_container_finds_kafka_by_its_alias(order):
    with Network() as network:
        kafka = KafkaContainer(KAFKA).with_network(network).with_network_aliases("kafka")
        real = DockerContainer(os.environ["REAL_IMAGE"]).with_network(network).with_command("sleep 600")
        first, second = [kafka, real.with_kwargs(stop_signal="SIGKILL")][::order]
        with first, second:
            # No stand-in has busybox.
            script = "kraft topics create orders -b kafka:9092 && busybox echo real | kraft produce orders -b kafka:9092"
            done = real.exec(["sh", "-c", script])
            assert done.exit_code == 0, done.output
            assert first_order(kafka) == b"real"
