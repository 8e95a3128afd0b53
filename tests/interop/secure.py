#!/usr/bin/env python3
"""Other people's clients against clusters that encrypt, have logins, and check permissions.

    tests/interop/secure.py

Kafka's tools and librdkafka connect with the files of `kraft up --secure`: by certificates in TLS 1.2 and 1.3, and by SCRAM.
Then a node has a key that Java's keytool has made. Then four clients log in (logins.py). Needs Java, Maven, Node.js and
OpenSSL, and installs the clients.
"""

import pathlib
import tempfile

import programs
from harness import Kraft, KraftUp, java, run
from logins import with_passwords

LIBRDKAFKA = r"""
import sys
from confluent_kafka import Consumer, Producer
conf = dict(line.strip().split("=", 1) for line in open(sys.argv[1]))
conf.update(argument.split("=", 1) for argument in sys.argv[2:])
failed = []
producer = Producer({**conf, "message.timeout.ms": 10000})
for number in range(1000):
    producer.produce("orders", str(number), partition=0, on_delivery=lambda error, _: error and failed.append(error))
assert producer.flush(15) == 0 and not failed, failed[:1]
consumer = Consumer({**conf, "group.id": "librdkafka", "auto.offset.reset": "earliest"})
consumer.subscribe(["orders"])
records = [consumer.poll(15) for _ in range(1000)]
assert all(record and not record.error() for record in records)
consumer.close()
"""


def tool(name, *arguments, **options):
    """One of Kafka's command-line tools."""
    return run(*java(f"org.apache.kafka.tools.{name}", *arguments), **options).decode()


def with_certificates(cluster):
    """Clients that identify themselves."""
    files, bootstrap = cluster.dir / "secure", ["--bootstrap-server", cluster.started["bootstrap"][0]]
    for version in ["TLSv1.2", "TLSv1.3"]:
        config = cluster.dir / f"{version}.properties"
        config.write_text((files / "client.properties").read_text() + f"ssl.enabled.protocols={version}\n")
        config = ["--command-config", config]
        topic = version.replace("TLSv", "tls-")
        tool("TopicCommand", *bootstrap, *config, "--create", "--topic", topic)
        tool("ConsoleProducer", *bootstrap, *config, "--topic", topic, input=b"one\ntwo\n")
        read = ["--topic", topic, "--from-beginning", "--max-messages", "2", "--timeout-ms", "20000"]
        read = tool("consumer.ConsoleConsumer", *bootstrap, *config, *read)
        assert read.split() == ["one", "two"], read
        print(f"  ok: Kafka's tools, {version}")
    _, [python, *_] = programs.python("confluent-kafka")
    run(python, "-c", LIBRDKAFKA, files / "librdkafka.conf")
    print("  ok: librdkafka")


def with_first_users(cluster):
    """The users of the same cluster who have passwords."""
    files, server = cluster.dir / "secure", cluster.started["login_bootstrap"][0]
    admin, app = (["--bootstrap-server", server, "--command-config", files / f"{user}.properties"] for user in ["admin", "app"])
    tool("AclCommand", *admin, "--add", "--allow-principal", "User:ann", "--producer", "--topic", "orders")
    acls = tool("AclCommand", *admin, "--list")
    assert "User:ann" in acls and acls.count("User:app") == 3, acls
    users = java("kafka.admin.ConfigCommand", *admin, "--entity-type", "users")
    run(*users, "--alter", "--entity-name", "ann", "--add-config", "SCRAM-SHA-512=[password=secret]")
    described = run(*users, "--describe").decode()
    assert all(f"'{user}' are SCRAM-SHA-512" in described for user in ["admin", "ann", "app"]), described
    tool("ConsoleProducer", *app, "--topic", "logins", input=b"one\n")
    read = ["--topic", "logins", "--from-beginning", "--max-messages", "1", "--timeout-ms", "20000"]
    assert tool("consumer.ConsoleConsumer", *app, *read).split() == ["one"]
    _, [python, *_] = programs.python("confluent-kafka")
    run(python, "-c", LIBRDKAFKA, files / "app.conf")
    print("  ok: kafka-acls, kafka-configs, the console tools and librdkafka, with passwords")


def with_keytool(directory):
    """A file that keytool has made, and the same file in Java and in kraft's own client."""
    key, trusted, certificate = (directory / name for name in ["key.jks", "trusted.jks", "broker.pem"])
    common = ["-alias", "broker", "-storepass", "changeit"]
    names = ["-dname", "CN=broker", "-ext", "SAN=dns:localhost,ip:127.0.0.1"]
    run("keytool", "-genkeypair", "-keyalg", "RSA", *names, *common, "-keystore", key)
    run("keytool", "-exportcert", "-rfc", "-file", certificate, *common, "-keystore", key)
    run("keytool", "-importcert", "-noprompt", "-file", certificate, *common, "-keystore", trusted)
    config = directory / "client.properties"
    config.write_text(f"security.protocol=SSL\nssl.truststore.location={trusted}\nssl.truststore.password=changeit\n")
    with Kraft({"ssl.keystore.location": key, "ssl.keystore.password": "changeit"}, listeners=["SSL", "CONTROLLER"]) as node:
        node.target = ["--bootstrap-server", f"localhost:{node.ports[1]['SSL']}", "--command-config", config]
        tool("TopicCommand", *node.target, "--create", "--topic", "orders")
        assert "orders" in node.kraft("topics", "list")
    print("  ok: keytool's files")


def main():
    with KraftUp("--secure", "--topic", "orders:1") as cluster:
        with_certificates(cluster)
        with_first_users(cluster)
    with tempfile.TemporaryDirectory(prefix="kraft-secure-") as directory:
        with_keytool(pathlib.Path(directory))
    with_passwords()


if __name__ == "__main__":
    main()
