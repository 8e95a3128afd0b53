"""Nodes that an operator runs one by one, each with a program of its own, by the commands of docs/upgrading.md."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

from harness import ROOT, Cluster, free_port

PAGE = ROOT / "docs/upgrading.md"

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"


def commands(heading):
    """The commands in this section of the page."""
    section = PAGE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    found = [line for block in re.findall(r"```sh\n(.*?)```", section, re.DOTALL) for line in block.splitlines()]
    assert found, f"'{heading}' has no commands"
    return found


def call(program, *arguments, **options):
    return subprocess.run([program, *map(str, arguments)], capture_output=True, text=True, timeout=120, check=False, **options)


def output(done):
    assert done.returncode == 0, f"{done.args}: {done.stdout}{done.stderr}"
    return done.stdout


class Node:
    def __init__(self, cluster, folder, release):
        self.cluster, self.folder, self.id = cluster, folder, int(folder.name.split("-")[-1])
        self.program, self.release = cluster.home / f"bin-{self.id}/kraft", release
        self.program.parent.mkdir()
        shutil.copy(release, self.program)
        self.config = next(folder.glob("*.properties"))
        self.config.write_text(self.config.read_text() + cluster.security)
        self.metrics = f"127.0.0.1:{free_port()}"
        self.start()

    def start(self):
        with open(self.folder / "node.log", "a") as log:
            command = [self.program, "node", "--config", self.config, "--set", f"metrics.listener={self.metrics}"]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self):
        assert self.process.poll() is None, f"node {self.id} has ended by itself"
        self.process.terminate()
        assert self.process.wait(60) == 0, f"node {self.id} has not stopped cleanly"

    def follow(self, heading, release=None):
        """Runs a section of the page on this node's machine, and returns its output."""
        self.release, printed = release or self.release, ""
        variables = {"PATH": f"{self.program.parent}:{os.environ['PATH']}", "RELEASE": str(self.release),
                     "METRICS": self.metrics, "KRAFT_BOOTSTRAP_SERVER": self.cluster.bootstrap}
        for command in commands(heading):
            # The test is the service manager, so that it sees each exit code.
            if command.startswith("systemctl restart"):
                self.stop()
                self.start()
            else:
                command = " ".join([command, *self.cluster.access]) if command.startswith("kraft ") else command
                printed += output(call("bash", "-euc", command, env=variables))
        return printed

    def level(self) -> str:
        return re.search(r"kraft\.format=(\d+)", (self.folder / "data/meta.properties").read_text())[1]


class OperatedNodes(Cluster):
    """`kraft up` of the old release formats the directories. Then the nodes run without its supervisor."""

    name = "kraft"

    def __init__(self, release, *options, has_logins: bool = False):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="kraft-upgrade-"))
        self.dir, self.cli, self.nodes = self.home / "cluster", release, []
        self.options, self.has_logins = options, has_logins
        self.security, self.access, self.login, self.login_variables = "", [], {}, {}

    def open(self):
        release = self.cli
        output(call(release, "up", "--detach", "--port", 0, "--dir", self.dir, *self.options))
        status = json.loads(output(call(release, "status", "--output", "json", "--dir", self.dir)))
        output(call(release, "down", "--dir", self.dir))
        self.bootstrap = ",".join(status["bootstrap"])
        if self.has_logins:
            self.add_logins()
        folders = [data.parent for data in self.dir.glob("*/data")]
        self.nodes = sorted((Node(self, folder, release) for folder in folders), key=lambda node: node.id)
        self.wait_for("topics", "create", "first", "--replication-factor", 3)

    def close(self):
        for node in self.nodes:
            node.process.kill()
            node.process.wait()
        shutil.rmtree(self.home)

    def logs(self):
        return sorted(self.dir.glob("*/node.log"))

    def add_logins(self) -> None:
        """Kafka's keys for SASL_SSL and SCRAM between brokers, and for SASL_PLAINTEXT and PLAIN at controllers."""
        key, certificate, both, client = (self.home / it for it in ["key.pem", "cert.pem", "both.pem", "client.properties"])
        output(call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 1,
                    "-subj", "/CN=kafka", "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost",
                    "-keyout", key, "-out", certificate))
        both.write_text(key.read_text() + certificate.read_text())
        self.security = f"""
listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_PLAINTEXT
ssl.keystore.location={both}
ssl.truststore.location={certificate}
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
sasl.mechanism.controller.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config={PLAIN} user_app="tulip";
listener.name.controller.plain.sasl.jaas.config={PLAIN} username="node" password="rose" user_node="rose";
listener.name.plaintext.scram-sha-512.sasl.jaas.config={SCRAM} username="broker" password="lily";
"""
        self.login = {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.username": "app",
                      "sasl.password": "tulip", "ssl.ca.location": str(certificate)}
        self.login_variables = {"SASL_USERNAME": "app", "SASL_PASSWORD": "tulip", "SSL_CERT_FILE": str(certificate)}
        lines = self.login | {"ssl.truststore.location": certificate}
        client.write_text("".join(f"{name}={value}\n" for name, value in lines.items()))
        self.access = ["--command-config", str(client)]

    def call(self, *arguments, **options):
        return call(self.cli, *arguments, "--bootstrap-server", self.bootstrap, *self.access, **options)

    def kraft(self, *arguments, **options):
        return output(self.call(*arguments, **options))

    def wait_for(self, *arguments):
        """Repeats a command until it succeeds."""
        end = time.monotonic() + 60
        while (done := self.call(*arguments)).returncode != 0:
            assert time.monotonic() < end, done
            time.sleep(0.1)

    def levels(self) -> set[str]:
        return {node.level() for node in self.nodes}

    def check_that_all_run(self):
        ended = [node.id for node in self.nodes if node.process.poll() is not None]
        assert not ended, f"nodes {ended} have ended by themselves"
