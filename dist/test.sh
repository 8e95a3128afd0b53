#!/usr/bin/env bash
# Installs kraft in each way, outside the checkout, and starts a cluster with it: dist/test.sh [WAY]..., by default all.
#   program image deb python java node   the packages of dist/build.sh
#   registries                           those of dist/registries/build.py, from local registries
#   dockerfile                           the Dockerfile with podman, around the program of dist/build.sh; needs root
#   advice                               what dist/build.sh tells a Mac
#   names                                the static program on a host with systemd's module for names
#   arm64 macos                          those of dist/build.sh --target; arm64 needs qemu-user-static and Linux 6.7
#   cargo-git pip-git                    from the last commit. Each compiles kraft; with CARGO_TARGET_DIR its dependencies only once
#   crate                                `cargo package` of the kit for Rust, which compiles it from its archive
# tests/containers/run.sh has more tests of the image.
set -euo pipefail
top=$(cd "$(dirname "$0")/.." && pwd)
packages=$top/target/dist
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
unset KRAFT

# The kraft in this directory starts a cluster without any other program or variable.
works() {
  local topics
  topics=$(env -i "PATH=$(realpath "$1")" kraft run --topic orders -- kraft topics list)
  grep orders <<< "$topics"
}

# This directory has kraft's licence, and the notices of the program.
licensed() {
  cmp "$1/LICENSE" "$top/LICENSE"
  cmp "$1/NOTICES.txt" "$packages/NOTICES.txt"
}
# The command fails, and says this: TEXT COMMAND...
refuses() {
  if "${@:2}" > refusal.txt 2>&1; then return 1; fi
  grep -m 1 -- "$1" refusal.txt
}

cargo-git() {
  # Cargo assumes that sources from Git never change, and would keep the crates of an earlier commit.
  [ -z "${CARGO_TARGET_DIR:-}" ] || rm -rf "$CARGO_TARGET_DIR"/release/.fingerprint/kraft-*
  local commit
  commit=$(git -C "$top" rev-parse --short=8 HEAD)
  cargo install --quiet --locked --root from-cargo --git "file://$top" kraft
  from-cargo/bin/kraft version | grep "$commit"
  works from-cargo/bin
  cargo install --quiet --locked --root without-checker --no-default-features --git "file://$top" kraft
  works without-checker/bin
  if without-checker/bin/kraft check --list 2> check.txt; then return 1; fi
  grep "no model checker" check.txt
}
pip-git() {
  python3 -m venv from-pip
  from-pip/bin/pip install --quiet --no-cache-dir "git+file://$top#subdirectory=kits/python"
  works from-pip/bin
  from-pip/bin/python -c 'import kraft_kafka'
}
crate() { (cd "$top" && cargo package --quiet --locked --package kraft-kafka); }

program() {
  install -D "$packages/kraft" alone/kraft
  works alone
  local notice
  for notice in '^tokio .*: MIT' 'For Zstandard software' '^the standard library' '^glibc' 'GNU LESSER GENERAL PUBLIC'; do
    grep -m 1 "$notice" "$packages/NOTICES.txt"
  done
  # Every package has this program, so users download it. The limit is close to its size, so that growth is noticed.
  local bytes limit=40000000
  bytes=$(wc -c < alone/kraft)
  echo "the program has $bytes bytes, and its limit is $limit; tests/bench/README.md says what takes the space"
  [ "$bytes" -le "$limit" ]
}
# Only the module knows these names. It is unpacked, because installing it would change this machine's nsswitch.conf.
names() {
  apt-get download -qq libnss-myhostname
  dpkg-deb --extract libnss-myhostname_*.deb module
  echo 'hosts: files myhostname' > nsswitch.conf
  cat > names.properties << END
node.id=1
process.roles=broker,controller
controller.quorum.voters=1@box:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://clients.localhost:9092,CONTROLLER://box:9093
metrics.listener=metrics.localhost:9404
allow.plaintext=true
log.dirs=$work/names
END
  # shellcheck disable=SC2016
  LD_LIBRARY_PATH=$(echo "$work"/module/usr/lib/*-linux-gnu) unshare --map-root-user --mount --net --uts --pid --fork bash -ec '
    hostname box && ip link set lo up && mount --bind nsswitch.conf /etc/nsswitch.conf
    "$0" storage format --cluster-id "$("$0" storage random-uuid)" --config names.properties
    "$0" node --config names.properties > names.log 2>&1 &
    "$0" topics create orders --bootstrap-server clients.localhost:9092 --timeout-ms 30000 || { cat names.log; exit 1; }
    "$0" quorum status --bootstrap-controller box:9093
    "$0" topics list --bootstrap-server unknown:9092 --timeout-ms 500 2>&1 | grep "finds no address"' "$packages/kraft"
}
image() {
  mkdir -p image/root
  tar -xf "$packages/kraft-image.tar" -C image
  local layer topics
  layer=$(python3 -c 'import json; print(json.load(open("image/manifest.json"))[0]["Layers"][0])')
  tar -xf "image/$layer" -C image/root --no-same-owner
  licensed image/root/usr/share/doc/kraft
  ls image/root/usr/share/{common-licenses/GPL-{2,3},doc/{bash,busybox}-static/copyright}
  grep '^busybox=' image/root/usr/share/doc/kraft/SOURCES.txt
  touch image/root/dev/null
  topics=$(unshare --map-root-user --mount --pid --fork sh -c 'mount --bind /dev/null image/root/dev/null &&
    exec unshare --root image/root --mount-proc env -i PATH=/usr/bin kraft run --topic orders -- kraft topics list')
  grep orders <<< "$topics"
}
deb() {
  command -v lintian > /dev/null || apt-get install -qq -y --no-install-recommends lintian
  lintian --allow-root --fail-on error "$packages"/*.deb
  dpkg-deb --extract "$packages"/*.deb deb
  works deb/usr/bin
  zcmp deb/usr/share/doc/kraft-kafka/NOTICES.txt.gz "$packages/NOTICES.txt"
  sed -i "s#/usr/bin/kraft#$work/deb/usr/bin/kraft#; /^User=/d" deb/lib/systemd/system/kraft@.service
  systemd-analyze verify --man=no deb/lib/systemd/system/kraft@.service
  # As on a machine that runs systemd, whose commands only print their arguments here.
  dpkg-deb --control "$packages"/*.deb scripts
  ln -s /bin/echo scripts/deb-systemd-invoke
  # shellcheck disable=SC2016
  PATH=$work/scripts:$PATH unshare --map-root-user --mount sh -ec 'mount -t tmpfs none /run && mkdir -p /run/systemd/system
    [ "$(scripts/prerm remove)" = "stop kraft@*.service" ] && [ -z "$(scripts/prerm upgrade 1)" ]'
}
python() {
  python3 -m venv venv
  venv/bin/pip install --quiet pytest "$packages"/*.whl
  works venv/bin
  licensed venv/lib/*/site-packages/kraft_kafka-*.dist-info/licenses
  refuses 'WSL 2' venv/bin/python -c 'import sys, kraft_kafka; sys.platform = "win32"; kraft_kafka.Kafka()'
  cat > test_orders.py << 'END'
def test_orders(kafka):
    kafka.run("topics", "create", "orders", "--replication-factor", "3")
    kafka.kill(leader="orders")
    kafka.wait("orders")
END
  venv/bin/pytest -q test_orders.py
}
java() {
  cat > Orders.java << 'END'
public class Orders {
    public static void main(String[] arguments) {
        try (var kafka = kraft.test.Kafka.start(3, new String[] {"orders"}, new String[0])) {
            kafka.killLeader("orders/0");
            kafka.awaitInSync();
            System.out.print(kafka.run("topics", "describe", "orders"));
        }
    }
}
END
  command java --class-path "$(echo "$packages"/kraft-junit-*.jar)" Orders.java
  jar --extract --file "$packages"/kraft-junit-*.jar kraft META-INF
  licensed META-INF
  refuses 'WSL 2' command java '-Dos.name=Windows 11' --class-path "$packages"/kraft-junit-*.jar Orders.java
  install -D kraft/kraft-* from-jar/kraft
  works from-jar
}
node() {
  npm install --silent --no-audit --no-fund "$packages"/kraft-kafka-*.tgz
  cat > orders.js << 'END'
require('kraft-kafka').Kafka.start({ topics: ['orders'] }).then(async kafka => {
  await kafka.kill({ leader: 'orders/0' })
  await kafka.wait('orders')
  console.log(await kafka.run('topics', 'describe', 'orders'))
  await kafka.stop()
})
END
  command node orders.js
  works node_modules/.bin
  licensed node_modules/kraft-kafka
  refuses 'WSL 2' command node -e 'Object.defineProperty(process, "platform", { value: "win32" }); require("./orders.js")'
}
registries() { "$top/dist/registries/test.sh"; }
dockerfile() { "$top/dist/image/test-dockerfile.sh"; }
advice() {
  mkdir mac
  printf '#!/bin/sh\necho "Darwin $MACHINE"\n' > mac/uname
  chmod +x mac/uname
  local build=("PATH=$work/mac:$PATH" "$top/dist/build.sh")
  refuses 'docker build --platform linux/arm64' env MACHINE=arm64 "${build[@]}" image
  refuses 'docker build --platform linux/amd64' env MACHINE=x86_64 "${build[@]}" image
  refuses 'docker build' env MACHINE=arm64 "${build[@]}" --target aarch64-unknown-linux-gnu
  refuses 'choose from program python java node$' env MACHINE=x86_64 "${build[@]}" deb
}

# pip and npm accept the packages of a target for its platform, and both bring its program: TARGET WHEEL_PLATFORM OS
foreign() {
  local from=$packages/$1
  python3 -m pip install --quiet --no-deps --no-compile --platform "$2" --target "$1/pip" "$from"/*.whl
  cmp "$1/pip/bin/kraft" "$from/kraft"
  npm install --silent --no-audit --no-fund --force --prefix "$1/npm" "$from"/*.tgz
  cmp "$1/npm/node_modules/.bin/kraft" "$from/kraft"
  [ "$(command node -p "const it = require('./$1/npm/node_modules/kraft-kafka/package.json'); it.os + ' ' + it.cpu")" = "$3 arm64" ]
}
arm64() {
  local target=aarch64-unknown-linux-gnu
  foreign $target manylinux2014_aarch64 linux
  file "$packages/$target/kraft" | grep 'ARM aarch64.*static'
  # kraft starts its nodes itself, so the kernel has to call qemu. It does so only in this namespace.
  # shellcheck disable=SC2016
  KRAFT=$work/$target/pip/bin/kraft unshare --map-root-user --mount bash -ec '
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    grep ^: /usr/lib/binfmt.d/qemu-aarch64.conf > /proc/sys/fs/binfmt_misc/register
    "$KRAFT" run --topic orders -- "$KRAFT" topics list
    "$0" README.md' "$top/tests/pages.py"
}
# Nothing here can run it.
macos() {
  foreign aarch64-apple-darwin macosx_13_0_arm64 darwin
  file "$packages/aarch64-apple-darwin/kraft" | grep 'Mach-O 64-bit arm64 executable.*NOUNDEFS'
}

[ $# -gt 0 ] || set -- program names image deb python java node registries dockerfile advice arm64 macos cargo-git pip-git crate
for package in "$@"; do
  printf '== %s\n' "$package"
  "$package"
done
