"""One small program for each Kafka client, in `clients`. All take the same steps, and print each when it is done."""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time

from harness import CACHE, ROOT, kafka_libraries, run

HERE = pathlib.Path(__file__).parent
PAGE = ROOT / "docs/compatibility.md"
STEPS = ["create topic", "produce", "subscribe", "rebalance", "resume", "describe group", "transactions",
         "delete group", "delete topic"]
# A client takes a few seconds. One that takes longer waits for an answer that does not come.
LIMIT_S = 60


def python(client):
    folder, venv = HERE / "clients" / client, CACHE / "venv"
    if not (venv / "bin/python").exists():
        run(sys.executable, "-m", "venv", venv)
    run(venv / "bin/pip", "install", "--quiet", "--requirement", folder / "requirements.txt", timeout=300)
    version = re.search(rf"^{client}==(.+)$", (folder / "requirements.txt").read_text(), re.MULTILINE)
    return version[1], [venv / "bin/python", "-u", folder / "main.py"]


def node(client):
    folder, modules = HERE / "clients" / client, CACHE / client
    modules.mkdir(parents=True, exist_ok=True)
    for name in ["package.json", "package-lock.json"]:
        (modules / name).write_bytes((folder / name).read_bytes())
    run("npm", "ci", "--silent", cwd=modules, timeout=300)
    version = json.loads((folder / "package.json").read_text())["dependencies"][client]
    return version, ["env", f"NODE_PATH={modules}/node_modules", "node", folder / "main.js"]


def go(client):
    folder = HERE / "clients" / client
    run("go", "build", "-o", CACHE / client, ".", cwd=folder, timeout=600)
    version = re.search(rf"/{client} v(.+)$", (folder / "go.mod").read_text(), re.MULTILINE)
    return version[1], [CACHE / client]


def java(_client):
    return java_program(kafka_libraries())


def older_java(client):
    """The last Java client with transaction version 1."""
    libraries = CACHE / client
    if not list(libraries.glob("kafka-clients-*.jar")):
        run("mvn", "-q", "-B", "-f", HERE / "clients" / client / "pom.xml", "dependency:copy-dependencies",
            f"-DoutputDirectory={libraries}", timeout=600)
    return java_program(libraries)


def java_program(libraries):
    client = "kafka-clients"
    [library] = libraries.glob(f"{client}-*.jar")
    command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{libraries}/*"]
    return library.stem.removeprefix(f"{client}-"), [*command, HERE / "clients" / client / "Main.java"]


# Each client's language, how its program is built, and the group protocols that it has.
CLIENTS = {
    "confluent-kafka": ("Python, librdkafka", python, ["classic", "consumer"]),
    "kafka-python": ("Python", python, ["classic"]),
    "aiokafka": ("Python", python, ["classic"]),
    "kafkajs": ("JavaScript", node, ["classic"]),
    "kafka-clients": ("Java", java, ["classic", "consumer"]),
    "kafka-clients-3": ("Java", older_java, ["classic"]),
    "franz-go": ("Go", go, ["classic", "consumer"]),
    "sarama": ("Go", go, ["classic"]),
    "kafka-go": ("Go", go, ["classic"]),
}


def program(client, bootstrap, protocol):
    """Runs one client, and returns its row for docs/compatibility.md."""
    language, build, _ = CLIENTS[client]
    version, command = build(client)
    name = f"{client}-{protocol}-{time.time_ns()}"
    done, began = {}, time.monotonic()
    with tempfile.TemporaryFile("w+") as errors:
        process = subprocess.Popen([*map(str, command), bootstrap, name, protocol], stdout=subprocess.PIPE,
                                   stderr=errors, text=True)
        limit = threading.Timer(LIMIT_S, process.kill)
        limit.start()
        for line in process.stdout:
            step, _, details = line.strip().partition(": ")
            done[step] = details
            print(f"  ok: {line.strip()} ({time.monotonic() - began:.1f} s)", flush=True)
        code = process.wait()
        limit.cancel()
        if code != 0:
            errors.seek(0)
            sys.stderr.write(errors.read()[-4000:])
            failed = next((step for step in STEPS if step not in done), "the end")
            raise SystemExit(f"{client} {version}, group protocol {protocol}: {failed} failed with {code}")
    lacking = [f"`{step}`" for step in STEPS if step not in done]
    runs = "all but " + ", ".join(lacking) + ", which it lacks" if lacking else "all"
    return [client, version, language, protocol, done["produce"], runs]


def record(rows):
    """Writes the table of docs/compatibility.md."""
    header = ["client", "version", "language", "group protocol", "produces", "steps that run"]
    table = "\n".join("| " + " | ".join(cells) + " |" for cells in [header, ["---"] * len(header), *rows])
    begin, end = "<!-- clients -->", "<!-- end of clients -->"
    page = PAGE.read_text()
    before, after = page.split(begin)[0], page.split(end)[1]
    PAGE.write_text(f"{before}{begin}\n{table}\n{end}{after}")
