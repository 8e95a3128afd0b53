#!/usr/bin/env bash
# Compose files for Redpanda's image and for Confluent's registry. `run.sh images` calls this with an engine, in a
# directory for its files.
# shellcheck disable=SC2016
set -Eeuo pipefail
trap 'echo "stand-ins.sh: line ${BASH_LINENO[0]} or $LINENO has failed" >&2' ERR
here=$(dirname "$0")

compose() { podman-compose --file "$here/$project.yaml" --project-name "$project" "$@" >> stand-ins.txt 2>&1; }
down() {
  compose down --volumes
  podman network rm --force "${project}_default" > /dev/null
}
# SERVICE SCRIPT
inside() { podman exec "${project}_$1_1" bash -ec "$2" > /dev/null; }
await() {
  local end=$((SECONDS + 60))
  until inside "$@" 2> /dev/null; do
    [ $SECONDS -lt $end ]
    sleep 0.2
  done
}
register='curl -fsS -H "Content-Type: application/json" -d "{\"schema\": \"\\\"int\\\"\"}" localhost:8081/subjects/a/versions'

echo "three nodes of Redpanda"
project=redpanda
compose up --detach
# The container that creates the topic ends at once, which can change the bridge's MAC address: see `compose` in run.sh.
bridge=$(podman network inspect redpanda_default --format '{{.NetworkInterface}}')
ip link set "$bridge" address "$(< "/sys/class/net/$bridge/address")"
for service in panda-0 panda-1 other; do
  nsenter --net --target "$(podman inspect "redpanda_${service}_1" --format '{{.State.Pid}}')" ip neighbour flush all
done
await other 'rpk topic list | grep -E "orders +3 +3"'
await panda-1 'rpk cluster health | grep -E "Healthy:.+true"; rpk cluster health | grep -F "[0 1 5]"'
inside other "seq 100 | kraft produce orders; $register"
inside panda-0 'curl -s localhost:18081/subjects | grep -F "[\"a\"]"; test -d /var/lib/redpanda/data/orders-0'
podman kill redpanda_other_1 > /dev/null
await panda-0 'rpk cluster health | grep -E "Healthy:.+false"'
inside panda-1 '[ "$(kraft consume orders --from-beginning --exit-at-end | wc -l)" = 100 ]'
down

echo "Confluent's registry beside a broker and ZooKeeper"
project=registry
compose up --detach
await kafka 'cub sr-ready registry 8081 5; [ "$(echo ruok | nc zookeeper 2181)" = imok ]'
inside registry "$register"
podman restart registry_kafka_1 > /dev/null
await registry 'curl -f http://localhost:8081/schemas/ids/1 | grep int'
for container in registry_{registry,zookeeper}_1; do
  podman stop "$container" > /dev/null
  [ "$(podman inspect "$container" --format '{{.State.ExitCode}}')" = 0 ]
done
down
