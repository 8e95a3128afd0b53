"""Finds out whether this machine has what a check needs beyond the tools of .ci/run."""

import subprocess
from collections.abc import Iterable

# Each need has a shell command that succeeds if it is met.
NEEDS = {
    "root": '[ "$(id -u)" = 0 ]',
    "loop devices": "losetup --find && type mkfs.ext4 unshare",
    "zsh": "type zsh",
    "chromium": '[ -n "$CHROMIUM" ] || type chromium || type google-chrome',
    "mount namespaces": "unshare --map-root-user --mount true",
    "PostgreSQL's server": "compgen -G '/usr/lib/postgresql/*/bin/postgres'",
    # The tools in PATH may be of another LLVM than the compiler.
    "rustup's llvm-tools": '[ -x "$(rustc --print target-libdir)/../bin/llvm-profdata" ]',
    "rustup's llvm-tools or LLVM_PROFDATA": 'type "${LLVM_PROFDATA:-$(rustc --print target-libdir)/../bin/llvm-profdata}"',
    "aarch64-linux-gnu-gcc": "type aarch64-linux-gnu-gcc",
    "cargo-zigbuild": "type cargo-zigbuild",
    "redis-server": "type redis-server",
    # Debian 12 has version 1 of docker-compose, whose `config` prints no JSON.
    "docker and docker-compose 2": "type docker && docker-compose config --help | grep -e --format",
    "podman": "type podman",
    # tests/containers/containers.conf chooses runc, and Debian's podman brings crun.
    "podman and runc": "type podman runc",
    "micromamba": "type micromamba",
    "a connection to GitHub": "GIT_TERMINAL_PROMPT=0 timeout 30 git ls-remote https://github.com/RustSec/advisory-db HEAD",
}


def lacking(needs: Iterable[str]) -> list[str]:
    def is_met(need: str) -> bool:
        return subprocess.run(["bash", "-c", NEEDS[need]], capture_output=True, check=False).returncode == 0

    return [need for need in needs if not is_met(need)]
