#!/usr/bin/env bash
# tests/containers/run.sh [possible] [single] [compose] [images] [java] [go] [node] [python] [without] [mixed]
# kraft's container image as others use it: by itself, in a compose file, and in place of Kafka's images in the unmodified
# modules of Testcontainers; then these modules under --docker-api, without and with an engine.
# Prints how long containers take to start and to stop.
# KRAFT is the binary in the image, by default that of dist/build.sh. Installs podman if there is none.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
top=$here/../..
work=$top/target/containers
mkdir -p "$work"
cd "$work"
kraft=$(realpath "${KRAFT:-$top/target/dist/kraft}")
export CONTAINERS_CONF=$here/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf

# podman with the image, in directories of these tests only.
engine() {
  [ ! -e storage.conf ] || return 0
  local packages=(podman podman-compose runc containernetworking-plugins iptables iproute2 golang-github-containernetworking-plugin-dnsname)
  dpkg -s "${packages[@]}" > /dev/null 2>&1 || {
    apt-get update -qq
    apt-get install -qq -y --no-install-recommends "${packages[@]}"
  }
  dpkg -s busybox-static bash-static > /dev/null 2>&1 || apt-get install -qq -y busybox-static bash-static
  printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n' "$work/images" "$work/run" > storage.conf
  # Otherwise podman mounts its directory on itself, which would prevent `cargo clean`.
  printf '[storage.options.overlay]\nskip_mount_home = "true"\n' >> storage.conf
  "$top/dist/image/build.py" "$kraft" image.tar
  podman load --quiet --input image.tar > /dev/null
  podman tag kraft-kafka docker.io/{apache/kafka:4.1.0,redpandadata/redpanda:v25.2.4,library/toolbox:1} \
    docker.io/confluentinc/{cp-kafka:7.6.0,cp-kafka:8.3.0,confluent-local:7.5.0,cp-schema-registry:7.6.0}
}
finish() {
  local result=$?
  [ -e storage.conf ] || return 0
  [ "$result" = 0 ] || podman ps --all --quiet | xargs -r -n 1 podman logs --tail 20
  podman ps --all --quiet | xargs -r podman rm --force --time 0 > /dev/null
  kill $(jobs -p) 2> /dev/null || true
  wait
  rm storage.conf
}

# Whether this machine runs containers at all.
possible() {
  engine
  podman run --rm kraft-kafka true
}

milliseconds() { echo $(($(date +%s%N) / 1000000)); }
# Runs a command until it succeeds.
await() {
  for _ in $(seq 600); do
    ! "$@" > /dev/null 2>&1 || return 0
    sleep 0.05
  done
  echo "in vain: $*"
  return 1
}

single() {
  engine
  local began
  began=$(milliseconds)
  podman run --detach --name single --env CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk kraft-kafka > /dev/null
  await sh -c 'podman logs single | grep "Kafka Server started"'
  echo "a container is ready after $(($(milliseconds) - began)) ms"
  podman exec single kafka-topics.sh --bootstrap-server localhost:9092 --create --topic orders
  [ "$(podman exec single /usr/bin/kafka-topics --bootstrap-server localhost:9092 --list)" = orders ]
  seq 1000 | podman exec --interactive single kraft produce orders --timeout-ms 20000
  podman exec single kraft consume orders --group readers --from-beginning --exit-at-end | cmp - <(seq 1000)
  began=$(milliseconds)
  podman stop --time 10 single > /dev/null
  echo "and stopped after $(($(milliseconds) - began)) ms"
  [ "$(podman inspect single --format '{{.State.ExitCode}}')" = 0 ]
}

compose() {
  engine
  # A failed run leaves its volumes, and the topic in them.
  podman volume prune --force > /dev/null
  podman-compose --file "$top/dist/compose.yaml" --project-name kraft up --detach > compose.txt 2>&1
  local began=$SECONDS bridge
  # Unless its MAC address is set, the bridge borrows that of a container's link, and changes it when that container ends.
  # The others then cannot reach podman's name server until their ARP entries expire.
  bridge=$(podman network inspect kraft_default --format '{{.NetworkInterface}}')
  ip link set "$bridge" address "$(< "/sys/class/net/$bridge/address")"
  await podman exec kraft_kafka-2_1 kraft topics create orders --replication-factor 3
  seq 1000 | podman exec --interactive kraft_kafka-1_1 kraft produce orders --timeout-ms 20000
  podman kill kraft_kafka-1_1 > /dev/null
  podman exec kraft_kafka-2_1 kraft consume orders --from-beginning --exit-at-end | sort -n | cmp - <(seq 1000)
  podman-compose --file "$top/dist/compose.yaml" --project-name kraft down --volumes >> compose.txt 2>&1
  podman network rm --force kraft_default > /dev/null
  echo "three nodes work, and two without the third: $((SECONDS - began)) s"
}

images() {
  engine
  "$here/images.sh"
  "$here/stand-ins.sh"
}

# The modules find podman by the same interface as Docker.
testcontainers() {
  [ -z "${DOCKER_HOST:-}" ] || return 0
  engine
  export DOCKER_HOST=unix://$work/docker.sock TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_CONNECTION_MODE=docker_host
  export TESTCONTAINERS_HOST_OVERRIDE=localhost
  rm -f docker.sock
  podman system service --time 0 "$DOCKER_HOST" 2> service.txt &
  await test -S docker.sock
}
java() {
  testcontainers
  mvn -q -B -f "$here/java/pom.xml" "-DbuildDirectory=$work/java" test
}
go() {
  testcontainers
  (cd "$here/go" && command go test -count=1 -v ./... | grep -v '^ *[0-9]\{4\}/')
}
node() {
  testcontainers
  mkdir -p node
  cp "$here"/node/* node
  (cd node && npm install --loglevel error --no-audit --no-fund && npm test --silent)
}
python() {
  testcontainers
  [ -x venv/bin/pip ] || python3 -m venv venv
  venv/bin/pip install --quiet --disable-pip-version-check testcontainers==4.15.0 confluent-kafka pytest
  venv/bin/python -B -m pytest -q -p no:cacheprovider "$here/python"
}

# The same tests without containers.
without() {
  env -u TESTCONTAINERS_CONNECTION_MODE -u TESTCONTAINERS_HOST_OVERRIDE "DOCKER_HOST=unix://$work/absent.sock" \
    "$kraft" run --docker-api -- "$here/run.sh" java go node python
}
# Stand-ins beside containers of podman.
mixed() {
  testcontainers
  REAL_IMAGE=toolbox:1 "$kraft" run --docker-api -- "$here/run.sh" python
}

[ $# -gt 0 ] || set -- single compose images java go node python without mixed
[ -n "${DOCKER_HOST:-}" ] || {
  rm -f storage.conf
  trap finish EXIT
}
for part in "$@"; do
  printf '== %s\n' "$part"
  "$part"
done
