"""Recipes that consist of one Java program."""

import clusters
import jvm
from clusters import eventually, numbers
from harness import write_properties
from jvm import LOGGER, finish, java, javac


def moved_partition():
    javac(jvm.kafka(), "MovedPartition")
    with clusters.kraft():
        finish("admin", java(jvm.kafka(), "MovedPartition"))


def old_clients():
    versions = ["0.11.0.3", "2.1.1", "2.8.2", "3.3.2"]
    jars = {it: jvm.jars(f"clients-{it}", f"org.apache.kafka:kafka-clients:{it}", LOGGER) for it in versions}
    javac(jars[versions[0]], "OldClient")
    with clusters.kraft():
        for version in versions:
            finish(version, java(jars[version], "OldClient", version))


def streams():
    """Over TLS, with a login. Afterwards the tool resets the application."""
    javac(jvm.kafka(), "StreamsApp")
    with clusters.kraft(secure=True, exactly_once=True) as cluster:
        finish("streams", java(jvm.kafka(), "StreamsApp"))
        assert cluster.has("app-counts-changelog")
        reset = ["--bootstrap-server", cluster.bootstrap, "--config-file", "client.properties", "--application-id", "app",
                 "--input-topics", "orders", "--force"]
        finish("reset", java(jvm.kafka(), "org.apache.kafka.tools.StreamsResetter", *reset))
        eventually("the internal topics are deleted", lambda: not cluster.has("app-counts-changelog"))
        print("  ok: the application is reset")


def flink(version, connector, naming):
    """The job fails twice by itself, and two leaders are killed."""
    parts = [f"org.apache.flink:flink-{it}:{version}" for it in ["clients", "streaming-java", "connector-base"]]
    jars = jvm.jars(f"flink-{version}", *parts, f"org.apache.flink:flink-connector-kafka:{connector}", LOGGER)
    javac(jars, "FlinkJob")
    with clusters.kraft(exactly_once=True) as cluster:
        cluster.create("in", 2)
        cluster.create("out", 2)
        cluster.write("in", 0, numbers(1, 3000))
        cluster.write("in", 1, numbers(3001, 6000))
        finish("flink", java(jars, "FlinkJob", naming, options=["--add-opens=java.base/java.util=ALL-UNNAMED"]))
        eventually("all records are committed", lambda: len(cluster.read("out")) >= 6000, 60)
        assert sorted(cluster.read("out"), key=int) == numbers(1, 6000)
        print("  ok: 6000 records, each once")


def spark():
    jars = jvm.jars("spark", "org.apache.spark:spark-sql_2.13:4.2.1", "org.apache.spark:spark-sql-kafka-0-10_2.13:4.2.1")
    javac(jars, "SparkJob")
    packages = ["java.lang", "java.lang.invoke", "java.nio", "java.util", "sun.nio.ch"]
    options = ["-Xmx700m", *(f"--add-opens=java.base/{it}=ALL-UNNAMED" for it in packages)]
    with clusters.kraft() as cluster:
        cluster.create("in", 2)
        cluster.create("out", 2)
        finish("spark", ["env", "SPARK_LOCAL_IP=127.0.0.1", *java(jars, "SparkJob", options=options)])


def spring():
    """Over TLS, with a login."""
    jars = jvm.jars(
        "spring", "org.slf4j:slf4j-api:2.0.17", "org.apache.kafka:kafka-clients:3.9.1",
        "org.springframework.boot:spring-boot-starter:3.5.6", "org.springframework.boot:spring-boot-starter-actuator:3.5.6",
        "org.springframework.kafka:spring-kafka:3.3.10", "org.springframework.cloud:spring-cloud-stream-binder-kafka:4.3.0")
    javac(jars, "app/SpringApp")
    serialization = "org.apache.kafka.common.serialization"
    with clusters.kraft(secure=True) as cluster:
        write_properties("application.properties", {
            **{f"spring.kafka.properties.{key}": value for key, value in cluster.client.items()},
            "spring.kafka.bootstrap-servers": cluster.bootstrap,
            "spring.kafka.admin.modify-topic-configs": "true",
            "spring.kafka.admin.fail-fast": "true",
            "spring.kafka.producer.transaction-id-prefix": "spring-",
            "spring.kafka.producer.key-serializer": f"{serialization}.StringSerializer",
            "spring.kafka.producer.value-serializer": f"{serialization}.StringSerializer",
            "spring.kafka.consumer.key-deserializer": f"{serialization}.StringDeserializer",
            "spring.kafka.consumer.value-deserializer": f"{serialization}.StringDeserializer",
            "spring.kafka.consumer.auto-offset-reset": "earliest",
            "spring.kafka.consumer.isolation-level": "read_committed",
            "spring.kafka.template.observation-enabled": "true",
            "spring.cloud.stream.kafka.binder.consumer-properties.value.deserializer": f"{serialization}.ByteArrayDeserializer",
            "spring.cloud.function.definition": "bound",
            "spring.cloud.stream.bindings.bound-in-0.destination": "out",
            "spring.cloud.stream.bindings.bound-in-0.group": "bound",
            "spring.main.web-application-type": "none",
            "spring.jmx.enabled": "true",
            "management.endpoints.jmx.exposure.include": "health",
        })
        finish("spring", java(jars, "app.SpringApp"))
        assert sorted(cluster.read("out"), key=int) == numbers(0, 199)
        print("  ok: 200 records, each once")
