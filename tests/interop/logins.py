"""Clients that log in with passwords or tokens, and may do only what ACLs allow: a part of secure.py.

`clients/NAME/login.*` are programs that stay open. Each line that they read starts a client: TASK, TOPIC, NAME, and the
client's properties by their names in librdkafka, with tabs between them. The program writes a line when the client is
done: `ok`, `login refused`, `topic refused` or `group refused`.
"""

import concurrent.futures
import pathlib
import subprocess
import sys
import threading
import time

import programs
from harness import CLUSTER_ID, KRAFT, Kraft, run
from tokens import Provider

NODES = [1, 2, 3]
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
CLIENTS = ["kafka-clients", "confluent-kafka", "aiokafka", "kafkajs"]
# Their programs take a token in place of the password.
WITH_TOKENS = ["kafka-clients", "confluent-kafka"]
# A client that takes longer hangs.
LIMIT_S = 30


class Cluster(Kraft):
    """Three nodes with certificates for each other, and ACLs. kraft's commands log in as the first user."""

    def __init__(self):
        super().__init__(controllers=NODES, brokers=NODES, listeners=["SASL_SSL", "SASL_PLAINTEXT", "SHORT", "CONTROLLER"])
        self.provider = Provider(self.dir)
        self.make_certificates()
        admin = self.dir / "admin.properties"
        login = f'{PLAIN} required username="admin" password="first";'
        admin.write_text(f"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config={login}\n"
                         f"ssl.truststore.location={self.dir}/kafka.pem\nssl.truststore.type=PEM\n")
        self.target = ["--bootstrap-server", self.by_name("SASL_SSL"), "--command-config", admin]

    def make_certificates(self):
        """As in docs/security.md."""
        self.openssl("req", "-x509", *KEY, "-subj", "/CN=nodes", "-keyout", "nodes-ca.key", "-out", "nodes-ca.pem")
        for node in NODES:
            (self.dir / "names").write_text(f"subjectAltName=URI:kraft://{CLUSTER_ID}/node/{node}\n")
            self.openssl("req", *KEY, "-subj", f"/CN=node {node}", "-keyout", f"node-{node}.key", "-out", "request")
            self.openssl("x509", "-req", "-in", "request", "-CA", "nodes-ca.pem", "-CAkey", "nodes-ca.key",
                         "-extfile", "names", "-out", f"node-{node}.pem")
        names = ["-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE"]
        self.openssl("req", "-x509", *KEY, "-subj", "/CN=kafka", *names, "-keyout", "kafka.key", "-out", "kafka.pem")
        listener = (self.dir / "kafka.key").read_text() + (self.dir / "kafka.pem").read_text()
        (self.dir / "listener.pem").write_text(listener)

    def openssl(self, *arguments):
        run("openssl", *arguments, cwd=self.dir)

    def properties(self, node):
        return super().properties(node) | {
            "listener.security.protocol.map": "SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SHORT:SASL_SSL,CONTROLLER:SSL",
            "inter.broker.listener.name": "SASL_SSL",
            "peer.tls.ca": f"{self.dir}/nodes-ca.pem",
            "peer.tls.certificate": f"{self.dir}/node-{node}.pem",
            "peer.tls.key": f"{self.dir}/node-{node}.key",
            "ssl.keystore.location": f"{self.dir}/listener.pem",
            "sasl.enabled.mechanisms": f'{",".join(MECHANISMS)},OAUTHBEARER',
            "sasl.oauthbearer.jwks.endpoint.url": f"file:{self.provider.keys}",
            "sasl.oauthbearer.expected.issuer": "provider",
            "listener.name.sasl_ssl.oauthbearer.sasl.oauthbearer.expected.audience": "kafka",
            "listener.name.sasl_plaintext.oauthbearer.sasl.oauthbearer.expected.audience": "kafka",
            "listener.name.sasl_ssl.plain.sasl.jaas.config": f'{PLAIN} required user_admin="first";',
            "listener.name.short.connections.max.reauth.ms": 2000,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin",
            "group.initial.rebalance.delay.ms": 0,
            "connection.failed.authentication.delay.ms": 10,
        }

    def by_name(self, listener):
        return ",".join(f"localhost:{ports[listener]}" for ports in self.ports.values())


class Client:
    """One of `clients`, whose program stays open."""

    def __init__(self, cluster, name, command):
        self.cluster, self.name = cluster, name
        main = pathlib.Path(command[-1])
        login = main.with_stem("Login" if main.suffix == ".java" else "login")
        self.errors = (cluster.dir / f"{name}.errors").open("w+")
        self.process = subprocess.Popen([*map(str, command[:-1]), str(login)], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=self.errors, text=True)
        self.started = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.errors.close()

    def start(self, task, listener, mechanism, user, password):
        """Starts a client, and returns what becomes of it."""
        self.started += 1
        protocol = "SASL_PLAINTEXT" if listener == "SASL_PLAINTEXT" else "SASL_SSL"
        properties = {
            "bootstrap.servers": self.cluster.by_name(listener), "security.protocol": protocol,
            "sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password,
            "ssl.ca.location": self.cluster.dir / "kafka.pem",
        }
        words = [task, "orders", f"{self.name}-{self.started}", *(f"{key}={value}" for key, value in properties.items())]
        limit = threading.Timer(LIMIT_S, self.process.kill)
        limit.start()
        self.process.stdin.write("\t".join(words) + "\n")
        self.process.stdin.flush()
        result = self.process.stdout.readline().strip()
        limit.cancel()
        if not result:
            self.errors.seek(0)
            sys.stderr.write(self.errors.read()[-4000:])
            raise SystemExit(f"{self.name} has failed, or hung for {LIMIT_S} s: {words}")
        return result

    def expect(self, expected, what, *client):
        """Starts clients until the result is the expected one: a broker may lack the last changes of users and ACLs."""
        until = time.monotonic() + 5
        while (result := self.start(*client)) != expected:
            if time.monotonic() > until:
                raise SystemExit(f"{self.name}: {what}: {result}, and not: {expected}")

    def use_tokens(self):
        for expected, claims in [("ok", {"sub": "ann"}), ("topic refused", {"sub": "bob"}),
                                 ("login refused", {"sub": "ann", "aud": "mail"})]:
            token = self.cluster.provider.token("RS256", **claims)
            self.expect(expected, f"token with {claims}", "use", "SASL_SSL", "OAUTHBEARER", "", token)

    def run(self):
        began = time.monotonic()
        for listener in ["SASL_SSL", "SASL_PLAINTEXT"]:
            for mechanism in MECHANISMS:
                self.expect("ok", f"{listener}, {mechanism}", "use", listener, mechanism, "ann", "secret")
        for mechanism in ["PLAIN", "SCRAM-SHA-512"]:
            self.expect("login refused", f"wrong password, {mechanism}", "use", "SASL_SSL", mechanism, "ann", "wrong")
        if self.name in WITH_TOKENS:
            self.use_tokens()
        self.expect("ok", "logins expire", "stay", "SHORT", "SCRAM-SHA-512", "ann", "secret")
        user = f"{self.name}-user"
        guest = ["use", "SASL_SSL", "SCRAM-SHA-512", user, "secret"]
        self.cluster.kraft("users", "add", user, input=b"secret\n")
        self.expect("topic refused", "no permission", *guest)
        self.cluster.kraft("acls", "allow", user, "read", "write", "--topic", "orders")
        self.expect("group refused", "permission for the topic", *guest)
        self.cluster.kraft("acls", "allow", user, "read", "--group", self.name, "--prefixed")
        self.expect("ok", "permission for the group", *guest)
        self.cluster.kraft("acls", "remove", "--user", user, "--topic", "orders")
        self.expect("topic refused", "permission taken", *guest)
        print(f"  ok: {self.name} logs in, and obeys ACLs ({time.monotonic() - began:.1f} s)\n", end="", flush=True)


def own_client_with_token(cluster):
    token, config = cluster.dir / "token", cluster.dir / "token.properties"
    config.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
                      f"sasl.oauthbearer.token.endpoint.url=file:{token}\n")
    access = ["--bootstrap-server", cluster.by_name("SASL_PLAINTEXT"), "--command-config", config]
    for issuer, expected in [("provider", "orders"), ("stranger", "invalid_token")]:
        token.write_text(cluster.provider.token("ES256", sub="ann", iss=issuer) + "\n")
        done = subprocess.run([KRAFT, "topics", "list", *access], capture_output=True, text=True, timeout=LIMIT_S)
        assert expected in done.stdout + done.stderr, done
    print("  ok: kraft logs in with a token")


def with_passwords():
    """Runs all clients."""
    # One after the other: some share a directory.
    commands = {name: programs.CLIENTS[name][1](name)[1] for name in CLIENTS}
    with Cluster() as cluster:
        for mechanism in MECHANISMS[1:]:
            cluster.kraft("users", "add", "ann", "--mechanism", mechanism, input=b"secret\n")
        cluster.kraft("topics", "create", "orders", "--replication-factor", "3")
        cluster.kraft("acls", "allow", "ann", "read", "write", "--topic", "orders")
        cluster.kraft("acls", "allow", "ann", "read", "--group", "*")

        def run_client(name):
            with Client(cluster, name, commands[name]) as client:
                client.run()

        with concurrent.futures.ThreadPoolExecutor(len(CLIENTS)) as pool:
            list(pool.map(run_client, CLIENTS))
        own_client_with_token(cluster)

