"""Helpers for all interop tests: commands that must succeed, and a cluster for one of them."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import traceback

ROOT = pathlib.Path(__file__).resolve().parents[2]
KRAFT = pathlib.Path(os.environ.get("KRAFT", ROOT / "target/release/kraft")).resolve()
CACHE = pathlib.Path(os.environ.get("INTEROP_CACHE", ROOT / "target/interop")).resolve()


def run(*command, **options):
    """Runs a command and returns its standard output; a failure shows everything it said."""
    options.setdefault("timeout", 180)
    done = subprocess.run([str(part) for part in command], capture_output=True, **options)
    if done.returncode != 0:
        sys.stderr.write(done.stdout.decode(errors="replace")[-4000:])
        sys.stderr.write(done.stderr.decode(errors="replace")[-4000:])
        raise SystemExit(f"failed with {done.returncode}: {' '.join(map(str, command))[:300]}")
    return done.stdout


class Cluster:
    """A local cluster for one run."""

    def __init__(self):
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="kraft-interop-"))

    def __enter__(self):
        run(KRAFT, "up", "--detach", "--dir", self.dir / "cluster")
        status = json.loads(self.kraft("status", "--output", "json"))
        self.bootstrap = ",".join(status["bootstrap"])
        return self

    def kraft(self, *arguments, **options):
        return run(KRAFT, *arguments, "--dir", self.dir / "cluster", **options)

    def __exit__(self, failure, *_):
        if failure:
            for log in sorted(self.dir.rglob("node.log")):
                sys.stderr.write(f"---- {log}\n" + log.read_text(errors="replace")[-2000:])
        subprocess.run([str(KRAFT), "down", "--dir", str(self.dir / "cluster")], check=False)
        shutil.rmtree(self.dir, ignore_errors=True)

    def create(self, topic, partitions=1):
        self.kraft("topics", "create", topic, "--partitions", str(partitions),
                   "--replication-factor", "3")

    def lag(self, group):
        """The lags of all partitions in which the group has committed an offset."""
        described = json.loads(self.kraft("groups", "describe", group, "--output", "json"))
        return [it["lag"] for it in described[0]["partitions"] if it["lag"] is not None]


def run_main(main):
    """Runs a script, and ends it at once if it fails."""
    try:
        main()
    except BaseException:
        # Consumers whose cluster has ended take a minute to close.
        traceback.print_exc()
        os._exit(1)
