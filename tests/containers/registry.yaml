# kraft's image in place of cp-schema-registry, cp-kafka and cp-zookeeper. stand-ins.sh runs this file.
services:
  registry:
    image: kraft-kafka
    environment:
      SCHEMA_REGISTRY_HOST_NAME: registry
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: PLAINTEXT://kafka:29092
  kafka:
    image: kraft-kafka
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
  zookeeper:
    image: kraft-kafka
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181
