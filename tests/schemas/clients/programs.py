"""Installs and starts the programs in this folder.

Each takes the brokers and the registry's URL as arguments, and jobs on its input: a line of JSON each, all worked on at once.

    write    registers a schema with its reference, and writes a value twice: with the id before it, and in a header
    follow   reads topics from their beginning, for ever
    decode   decodes values that the job has in hexadecimal (not for Python). JavaScript knows no logical types, so it encodes Avro again

It prints a line of JSON for each event, with the key of the job or record: `registered` with the id, `written`, `read` with the
value, and `failed` with the step and the reason. A failure is `passing` if it is a 5xx or the network's. Then a read is repeated.
"""

import decimal
import json
import os
import shutil
import subprocess
import sys
import threading
from pathlib import Path

from harness import CACHE, run

HERE = Path(__file__).resolve().parent
REQUIREMENTS = HERE / "confluent-kafka/requirements.txt"
NATIVE = "@confluentinc/kafka-javascript"


def python():
    return [sys.executable, "-B", HERE / "confluent-kafka/main.py"]


def javascript(is_native):
    """Without the native part, whose compilation takes minutes, kafkajs carries the bytes of Confluent's serializers."""
    folder, modules = HERE / "kafka-javascript", CACHE / "schemas-javascript"
    lock, installed, built = (folder / "package-lock.json").read_bytes(), modules / "installed", modules / "node_modules/built"
    if not installed.exists() or installed.read_bytes() != lock:
        modules.mkdir(parents=True, exist_ok=True)
        for name in ["package.json", "package-lock.json"]:
            shutil.copy(folder / name, modules)
        run("npm", "ci", "--silent", "--ignore-scripts", cwd=modules, timeout=600)
        installed.write_bytes(lock)
    if is_native and not built.exists():
        # With the headers beside Node.js and the system's libraries, the build downloads nothing.
        prefix = Path(run("node", "--print", "process.execPath").decode().strip()).parents[1]
        options = {"CKJS_LINKING": "dynamic", "npm_config_build_from_source": "true", "npm_config_nodedir": str(prefix)}
        run("npm", "rebuild", NATIVE, cwd=modules, env=os.environ | options, timeout=1500)
        built.touch()
    return ["env", f"NODE_PATH={modules}/node_modules", "node", folder / "main.js"]


def go():
    run("go", "build", "-o", CACHE / "schemas-go", ".", cwd=HERE / "franz-go", timeout=600)
    return [CACHE / "schemas-go"]


def install(is_native):
    """By the name of each client: its command, and the arguments behind the two addresses."""
    return {"python": (python(), []), "javascript": (javascript(is_native), [NATIVE if is_native else "kafkajs"]), "go": (go(), [])}


class Program:
    """Runs during its `with` block. Another thread calls `on_event`."""

    def __init__(self, installed, cluster, on_event):
        command, more = installed
        self.words = [*map(str, command), cluster.bootstrap, cluster.started["schema_registry"], *more]
        self.on_event, self.lock = on_event, threading.Lock()

    def __enter__(self):
        self.process = subprocess.Popen(self.words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.listener = threading.Thread(target=self.listen, daemon=True)
        self.listener.start()
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def listen(self):
        for line in self.process.stdout:
            # The last line of a killed program may be a part of one.
            if line.endswith("\n"):
                self.on_event(json.loads(line, parse_float=decimal.Decimal))

    def check(self):
        assert self.listener.is_alive(), f"it has ended, or printed something else than an event: {' '.join(self.words)}"

    def send(self, job):
        with self.lock:
            print(json.dumps(job), file=self.process.stdin, flush=True)
