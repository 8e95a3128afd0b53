#!/usr/bin/env bash
# What compose files expect of Kafka's images: their files, paths and programs. `run.sh images` calls this with an engine,
# in a directory for its files. The containers have no network but their own.
set -euo pipefail
trap 'echo "images.sh: line $LINENO has failed" >&2' ERR
files=$PWD/images-files
rm -rf "$files"
mkdir -p "$files"/{secrets,bitnami/config/certs}

# Starts the container `broker`: VARIABLE=VALUE or an option of podman each, then -- and a command.
start() {
  local options=()
  podman rm --force --time 0 --volumes --ignore broker > /dev/null
  while [ $# -gt 0 ] && [ "$1" != -- ]; do
    if [[ $1 = -* ]]; then options+=("$1"); else options+=(--env "$1"); fi
    shift
  done
  podman run --detach --name broker --network none --hostname box --add-host box:127.0.0.2 "${options[@]}" kraft-kafka "${@:2}" > /dev/null
  for _ in $(seq 300); do
    [[ $(podman logs broker 2>&1) != *"Kafka Server started"* ]] || return 0
    sleep 0.1
  done
  return 1
}
inside() { podman exec broker bash -ec "$1"; }
fails() { ! inside "$1" 2> /dev/null; }
zookeeper=KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181

echo "health checks and init containers"
start $zookeeper KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://:29092
inside 'nc -z localhost 29092; nc -vz -w 2 box 29092 2>&1 | grep -q succeeded; nc box 29092 -zw1; : > /dev/tcp/localhost/29092'
fails 'nc -z localhost 9092'
inside 'cub kafka-ready -b PLAINTEXT://box:29092,PLAINTEXT://box:29092 1 20; ub kafka-ready 1 20 --bootstrap-servers=box:29092'
inside 'dub wait box 29092 5; cub zk-ready box:29092/kafka 5'
fails 'cub kafka-ready -b box:29092 2 1'
fails 'cub zk-ready box 1'
inside 'kafka-broker-api-versions --bootstrap-server localhost:29092 | grep "^box:29092 " > /dev/null'
# shellcheck disable=SC2016
inside 'for tool in /bin/kafka-topics kafka-topics.sh {$KAFKA_HOME,/opt/bitnami/kafka}/bin/kafka-topics.sh; do
  $tool --bootstrap-server box:29092 --list
done'

echo "a command that formats and starts"
# shellcheck disable=SC2016
start KAFKA_NUM_PARTITIONS=2 -- bash -ec 'kafka-storage random-uuid; kafka-storage.sh format -t shop -c /etc/kafka/kafka.properties
  kafka-server-start /etc/kafka/kafka.properties --override num.partitions=5'
inside 'kafka-cluster.sh cluster-id --bootstrap-server localhost:9092 | grep -q "shop$"
  kraft topics create a > /dev/null; kafka-topics --bootstrap-server localhost:9092 --describe | grep "PartitionCount: 5" > /dev/null'

echo "wurstmeister's commands and volume"
start --volume=/kafka $zookeeper 'HOSTNAME_COMMAND=hostname | tr a-z A-Z' 'BROKER_ID_COMMAND=echo 1001' KAFKA_LISTENERS=PLAINTEXT://:9092 \
  'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://_{HOSTNAME_COMMAND}:9092' KAFKA_CREATE_TOPICS=orders:2:1 -- start-kafka.sh
inside 'kafka-broker-api-versions --bootstrap-server localhost:9092 | grep "^BOX:9092 (id: 1001" > /dev/null
  kraft wait orders > /dev/null; test -d /kafka/kafka-logs-box/orders-1'

echo "stores and passwords in /etc/kafka/secrets"
(
  cd "$files/secrets"
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=box -addext subjectAltName=DNS:box \
    -addext basicConstraints=critical,CA:FALSE -keyout key.pem -out box.pem 2> /dev/null
  echo heather > password
  openssl pkcs12 -export -inkey key.pem -in box.pem -passout file:password -out box.p12
  printf 'security.protocol=SSL\nssl.truststore.location=/etc/kafka/secrets/box.pem\n' > anonymous
  printf 'ssl.keystore.location=/etc/kafka/secrets/box.p12\nssl.keystore.password=heather\n' | cat anonymous - > known
  cp key.pem ../bitnami/config/certs/kafka.keystore.key
  cp box.pem ../bitnami/config/certs/kafka.keystore.pem
  cp box.pem ../bitnami/config/certs/kafka.truststore.pem
  chmod -R a+rwX ..
)
admits_only_known() {
  inside 'cub kafka-ready -b box:9092 -c /etc/kafka/secrets/known 1 20'
  fails 'cub kafka-ready -b box:9092 -c /etc/kafka/secrets/anonymous 1 0'
}
secrets=--volume=$files/secrets:/etc/kafka/secrets:ro
start "$secrets" $zookeeper KAFKA_ADVERTISED_LISTENERS=SSL://box:9092 KAFKA_SSL_KEYSTORE_FILENAME=box.p12 \
  KAFKA_SSL_{KEYSTORE,KEY}_CREDENTIALS=password KAFKA_SSL_CLIENT_AUTH=required KAFKA_SSL_TRUSTSTORE_FILENAME=box.pem
admits_only_known

echo "Bitnami's certificates, volume, user and dynamic quorum"
start "$secrets" "--volume=$files/bitnami:/bitnami/kafka" --user=1001 KAFKA_TLS_TYPE=PEM KAFKA_CFG_NODE_ID=0 \
  KAFKA_CFG_PROCESS_ROLES=controller,broker KAFKA_CFG_LISTENERS=SSL://:9092,CONTROLLER://:9093 \
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=box:9093 \
  KAFKA_INITIAL_CONTROLLERS=0@box:9093:TWtVM09FVkJOVGN3TlRKRQ -- /opt/bitnami/scripts/kafka/{entrypoint,run}.sh
admits_only_known
grep -q directory.id=TWtVM09FVkJOVGN3TlRKRQ "$files/bitnami/data/meta.properties"

echo "the users and the ZooKeeper of Testcontainers' scripts"
start $zookeeper KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://box:9092 -- sh -c 'zookeeper-server-start missing.properties &
  echo "kafka-storage format -t a --add-scram SCRAM-SHA-256=[name=eve,password=fern] -c /etc/kafka/kafka.properties" >> /etc/confluent/docker/configure
  /etc/confluent/docker/run'
inside 'cub zk-ready box 20; kafka-configs --zookeeper box:2181 --describe --entity-type users | grep -q eve'

echo "Redpanda without a command, and curl"
start --volume=/var/lib/redpanda/data
# shellcheck disable=SC2016
inside 'rpk cluster info > /dev/null
  [ "$(curl -sSf -m5 http://localhost:9644/v1/status/ready)" = "{\"status\":\"ready\"}" ]
  [ "$(curl -so /dev/null -w "%{http_code}" box:8082/topics)" = 501 ]
  [ "$(curl -sf box:9644/ || echo $?) $(curl -s box:1 || echo $?)" = "22 7" ]'

echo "Redpanda as its own seed"
start --add-host=panda:127.0.0.3 --user=redpanda -- --node-id=0 --seeds=panda

echo "Redpanda with TLS, and a registry with TLS on both sides"
keys='{enabled: true, cert_file: /etc/kafka/secrets/box.pem, key_file: /etc/kafka/secrets/key.pem}'
start "$secrets" -- /entrypoint.sh redpanda start --advertise-kafka-addr box:9092 --set "redpanda.kafka_api_tls=$keys" \
  --set "redpanda.admin_api_tls=$keys" --set "schema_registry.schema_registry_api_tls=$keys"
fails 'curl box:9644/v1/status/ready || curl box:8081 || curl box:9092'
# shellcheck disable=SC2016
inside 'cd /etc/kafka/secrets; exec > /dev/null
  rpk cluster health -X admin.hosts=box -X admin.tls.ca=box.pem; rpk topic create a -X brokers=box -X tls.ca=box.pem
  printf "%s\n" listeners=https://box:8085 ssl.keystore.{location=box.p12,password=heather} \
    kafkastore.{bootstrap.servers=box:9092,security.protocol=SSL,ssl.truststore.location=box.pem} > /tmp/registry
  schema-registry-start /tmp/registry 2>&1 &
  dub wait box 8085 20
  for port in 8081 8085; do
    kraft schemas list --schema-registry https://box:$port --command-config <(echo schema.registry.ssl.truststore.location=box.pem)
  done'
podman rm --force --time 0 --volumes broker > /dev/null
