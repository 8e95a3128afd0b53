"""A node on each host, configured as docs/operating.md describes."""

import http.client
import json
import time
import urllib.request

from harness import CLUSTER_ID, KRAFT, Kraft, eventually, run, write_properties
from network import DOMAIN, name, on

PASSWORDS = {"admin": "admin-password", "app": "app-password"}
PORTS = {"PLAINTEXT": 9092, "CONTROLLER": 9093, "SASL_SSL": 9094}
METRICS_PORT = 9404


class Cluster(Kraft):
    def __init__(self, controllers, brokers):
        super().__init__(controllers=controllers, brokers=brokers)
        for authority in ["nodes-ca", "clients-ca"]:
            self.certify(authority)
        for host in self.ids:
            self.certify(f"peer-{host}", "nodes-ca", f"URI:kraft://{CLUSTER_ID}/node/{host}")
        self.certify("listener", "clients-ca", f"DNS:*.{DOMAIN}")
        (self.dir / "keystore.pem").write_text("".join((self.dir / f"listener.{it}").read_text() for it in ["key", "pem"]))

    def open(self):
        """Each test begins with `configure` and `format_and_start`."""

    def address(self, host, listener):
        return f"{name(host)}:{PORTS[listener]}"

    def command(self, host):
        return [*on(host), *super().command(host)]

    def certify(self, file, authority=None, names=None):
        issued = ["-CA", f"{authority}.pem", "-CAkey", f"{authority}.key", "-addext", f"subjectAltName={names}",
                  "-addext", "basicConstraints=CA:FALSE"] if authority else []
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", f"/CN={file}", "-keyout", f"{file}.key", "-out", f"{file}.pem", *issued, cwd=self.dir)

    def configure(self, listeners, settings):
        """Writes the files for the next starts. Brokers connect to the first of the listeners."""
        self.listeners, self.settings = [*listeners, "CONTROLLER"], settings
        for host in self.ids:
            write_properties(self.config(host), self.properties(host))

    def properties(self, host):
        plain = super().properties(host)
        return plain | {
            "broker.rack": f"rack-{host}",
            "controller.quorum.voters": None,
            "controller.quorum.bootstrap.servers": self.servers("CONTROLLER", self.controllers),
            "listeners": ",".join(f"{it}://0.0.0.0:{PORTS[it]}" for it in self.listeners_of(host)),
            "advertised.listeners": plain["listeners"],
            "inter.broker.listener.name": self.listeners[0],
            "metrics.listener": f"0.0.0.0:{METRICS_PORT}",
            "default.replication.factor": 3,
            "min.insync.replicas": 2,
            **(self.security(host) if "SASL_SSL" in self.listeners else {}),
            **self.settings,
        }

    def security(self, host):
        first_user = f'org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="{PASSWORDS["admin"]}";'
        for_clients = {
            "ssl.keystore.location": self.dir / "keystore.pem",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512,PLAIN",
            "listener.name.sasl_ssl.plain.sasl.jaas.config": first_user,
        }
        return {
            "peer.tls.ca": self.dir / "nodes-ca.pem",
            "peer.tls.certificate": self.dir / f"peer-{host}.pem",
            "peer.tls.key": self.dir / f"peer-{host}.key",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin",
            **(for_clients if host in self.brokers else {}),
        }

    def profile(self, user):
        """The properties of a client. Without a user it does not encrypt."""
        listener = "SASL_SSL" if user else "PLAINTEXT"
        login = {
            "ssl.ca.location": str(self.dir / "clients-ca.pem"),
            "sasl.mechanism": "PLAIN" if user == "admin" else "SCRAM-SHA-512",
            "sasl.username": user,
            "sasl.password": PASSWORDS[user],
        } if user else {}
        return {"bootstrap.servers": self.servers(listener, self.brokers), "security.protocol": listener, **login}

    def kraft(self, command, user="admin", **options):
        profile, file = self.profile(user), self.dir / "command.properties"
        write_properties(file, profile | {"ssl.truststore.location": self.dir / "clients-ca.pem"})
        return run(KRAFT, *command.split(), "--bootstrap-server", profile["bootstrap.servers"], "--command-config", file, **options)

    def active_controller(self):
        return json.loads(self.kraft("quorum status --output json"))["leader"]

    def leaders(self, topic):
        [described] = json.loads(self.kraft(f"topics describe {topic} --output json"))
        return {partition["leader"] for partition in described["partitions"]}

    def format_and_start(self):
        voters = [f"{host}@{self.address(host, 'CONTROLLER')}:{run(KRAFT, 'storage', 'random-uuid').decode().strip()}"
                  for host in self.controllers]
        for host in self.ids:
            self.format(host, *(["--initial-controllers", ",".join(voters)] if host in self.controllers else []))
            self.start(host)
        self.settle()

    def restart(self, host, **environment):
        """Waits only for this node's probe, as an orchestrator does."""
        assert self.stop(host) == 0, f"node {host} has not stopped in order"
        self.start(host, **environment)
        eventually(f"node {host} is settled", lambda: self.probe(host, "/settled"))

    def probe(self, host, path):
        assert self.processes[host].poll() is None, f"node {host} has ended"
        connection = http.client.HTTPConnection(name(host), METRICS_PORT, timeout=5)
        try:
            connection.request("GET", path)
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def metrics(self):
        """Those of all nodes, as another host gets them."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return "".join(direct.open(f"http://{name(host)}:{METRICS_PORT}/metrics").read().decode() for host in self.ids)

    def settle(self):
        """Waits, and returns the seconds that this took."""
        began = time.monotonic()
        eventually("all nodes are settled", lambda: all(self.probe(host, "/settled") for host in self.ids))
        return time.monotonic() - began
