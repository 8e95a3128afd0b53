"""Temporary servers of PostgreSQL and Redis on loopback. Each one is empty at first, and ends with its block."""

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from .nodes import free_port
from .processes import run, until


@contextmanager
def serving(command: Sequence[str], probe: Sequence[str], directory: str, user: str | None = None) -> Iterator[None]:
    """Runs a server in the directory. The block begins when the command `probe` succeeds."""
    def is_ready() -> bool:
        return subprocess.run(probe, capture_output=True, check=False).returncode == 0

    log = Path(directory, "server.log")
    with log.open("w") as file:
        server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file, cwd=directory, user=user)
    try:
        if not until(lambda: server.poll() is not None or is_ready(), pause_s=0.1) or server.poll() is not None:
            raise SystemExit(f"{command[0]} has not started:\n{log.read_text()}")
        yield
    finally:
        # After SIGTERM, PostgreSQL would wait for its clients.
        server.send_signal(signal.SIGINT)
        server.wait()


@contextmanager
def postgres(*, tls: bool = False) -> Iterator[str]:
    """Yields the URL of a database, which needs no password. With `tls`, the URL requires TLS."""
    programs, port = run("pg_config", "--bindir").decode().strip(), free_port()
    url = f"postgresql://postgres@127.0.0.1:{port}/postgres" + ("?sslmode=require" if tls else "")
    # PostgreSQL refuses to run as root.
    user = "postgres" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory() as data:
        if user:
            shutil.chown(data, user)
        run(f"{programs}/initdb", "--no-sync", "--auth=trust", "--username=postgres", data, cwd=data, user=user)
        command = [f"{programs}/postgres", "-D", data, "-h", "127.0.0.1", "-p", str(port), "-k", "", "--fsync=off"]
        if tls:
            run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost",
                "-keyout", "server.key", "-out", "server.crt", cwd=data, user=user, umask=0o077)
            command.append("--ssl=on")
        with serving(command, [f"{programs}/pg_isready", "--dbname", url], data, user):
            yield url


@contextmanager
def redis() -> Iterator[str]:
    """Yields the URL of a server that keeps its data only in memory."""
    port = free_port()
    url = f"redis://127.0.0.1:{port}"
    command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    with tempfile.TemporaryDirectory() as data, serving(command, ["redis-cli", "-u", url, "ping"], data):
        yield url
