"""A node on each host, configured as docs/operating.md describes."""

import http.client
import json
import os
import subprocess
import sys
import time
import urllib.request

from common import KRAFT, run
from network import DOMAIN, name, on

PATIENCE_S = 90
PASSWORDS = {"admin": "admin-password", "app": "app-password"}
PORTS = {"PLAINTEXT": 9092, "CONTROLLER": 9093, "SASL_SSL": 9094}
METRICS_PORT = 9404


def until(what, condition):
    """Waits for the condition, and returns the seconds that this took."""
    began = time.monotonic()
    while not condition():
        assert time.monotonic() - began < PATIENCE_S, f"not within {PATIENCE_S} s: {what}"
        time.sleep(0.1)
    return time.monotonic() - began


def save(path, properties):
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))


class Cluster:
    def __init__(self, directory, controllers, brokers):
        directory.mkdir()
        self.dir, self.controllers, self.brokers = directory, controllers, brokers
        self.hosts = sorted({*controllers, *brokers})
        self.id = run(KRAFT, "storage", "random-uuid").decode().strip()
        self.processes = {}
        for authority in ["nodes-ca", "clients-ca"]:
            self.certify(authority)
        for host in self.hosts:
            self.certify(f"peer-{host}", "nodes-ca", f"URI:kraft://{self.id}/node/{host}")
        self.certify("listener", "clients-ca", f"DNS:*.{DOMAIN}")
        (directory / "keystore.pem").write_text("".join((directory / f"listener.{it}").read_text() for it in ["key", "pem"]))

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for host, process in self.processes.items():
            process.kill()
            process.wait()
            if failure:
                print(f"---- node {host}", *self.log(host).splitlines()[-40:], sep="\n", file=sys.stderr)

    def certify(self, file, authority=None, names=None):
        issued = ["-CA", f"{authority}.pem", "-CAkey", f"{authority}.key", "-addext", f"subjectAltName={names}",
                  "-addext", "basicConstraints=CA:FALSE"] if authority else []
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", f"/CN={file}", "-keyout", f"{file}.key", "-out", f"{file}.pem", *issued, cwd=self.dir)

    def configure(self, listeners, settings):
        """Writes the files for the next starts. Brokers connect to the first of the listeners."""
        for host in self.hosts:
            is_broker, is_controller = host in self.brokers, host in self.controllers
            own = listeners * is_broker + ["CONTROLLER"] * is_controller
            save(self.dir / f"{host}.properties", {
                "process.roles": ",".join(["broker"] * is_broker + ["controller"] * is_controller),
                "node.id": host,
                "broker.rack": f"rack-{host}",
                "log.dirs": self.dir / str(host),
                "controller.quorum.bootstrap.servers": self.servers("CONTROLLER", self.controllers),
                "controller.listener.names": "CONTROLLER",
                "listeners": ",".join(f"{it}://0.0.0.0:{PORTS[it]}" for it in own),
                "advertised.listeners": ",".join(f"{it}://{name(host)}:{PORTS[it]}" for it in own),
                "inter.broker.listener.name": listeners[0],
                "metrics.listener": f"0.0.0.0:{METRICS_PORT}",
                "default.replication.factor": 3,
                "min.insync.replicas": 2,
                **(self.security(host) if "SASL_SSL" in listeners else {}),
                **settings,
            })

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

    def servers(self, listener, hosts):
        return ",".join(f"{name(host)}:{PORTS[listener]}" for host in hosts)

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
        save(file, profile | {"ssl.truststore.location": self.dir / "clients-ca.pem"})
        return run(KRAFT, *command.split(), "--bootstrap-server", profile["bootstrap.servers"], "--command-config", file, **options)

    def active_controller(self):
        return json.loads(self.kraft("quorum status --output json"))["leader"]

    def leaders(self, topic):
        [described] = json.loads(self.kraft(f"topics describe {topic} --output json"))
        return {partition["leader"] for partition in described["partitions"]}

    def format_and_start(self):
        voters = [f"{host}@{self.servers('CONTROLLER', [host])}:{run(KRAFT, 'storage', 'random-uuid').decode().strip()}"
                  for host in self.controllers]
        for host in self.hosts:
            first = ["--initial-controllers", ",".join(voters)] if host in self.controllers else []
            run(KRAFT, "storage", "format", "--cluster-id", self.id, "--config", self.dir / f"{host}.properties", *first)
            self.start(host)
        self.settle()

    def start(self, host, **environment):
        with open(self.dir / f"{host}.log", "a") as log:
            command = [*on(host), KRAFT, "node", "--config", self.dir / f"{host}.properties"]
            self.processes[host] = subprocess.Popen(command, stdout=log, stderr=log, env=os.environ | environment)

    def kill(self, host):
        self.processes[host].kill()
        self.processes.pop(host).wait()

    def restart(self, host, **environment):
        """Waits only for this node's probe, as an orchestrator does."""
        self.processes[host].terminate()
        assert self.processes[host].wait(PATIENCE_S) == 0, f"node {host} has not stopped in order"
        self.start(host, **environment)
        until(f"node {host} is settled", lambda: self.probe(host, "/settled"))

    def log(self, host):
        return (self.dir / f"{host}.log").read_text(errors="replace")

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
        return "".join(direct.open(f"http://{name(host)}:{METRICS_PORT}/metrics").read().decode() for host in self.hosts)

    def settle(self):
        return until("all nodes are settled", lambda: all(self.probe(host, "/settled") for host in self.hosts))
