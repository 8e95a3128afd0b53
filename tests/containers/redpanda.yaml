# Three nodes as people write them for Redpanda's image, each with another habit. stand-ins.sh runs this file.
services:
  panda-0:
    image: kraft-kafka
    command:
      - redpanda
      - start
      - --kafka-addr outside://0.0.0.0:19092,inside://0.0.0.0:9092
      - --advertise-kafka-addr outside://localhost:19092,inside://panda-0:9092
      - --schema-registry-addr outside://0.0.0.0:18081,inside://0.0.0.0:8081
      - --rpc-addr panda-0:33145
      - --mode dev-container
    volumes: ["data:/var/lib/redpanda/data"]
  panda-1:
    image: kraft-kafka
    command: redpanda start --kafka-addr inside://0.0.0.0:9092 --advertise-kafka-addr inside://panda-1:9092 --seeds panda-0:33145
  other:
    image: kraft-kafka
    command: [--node-id 5, --kafka-addr=inside://0.0.0.0:9092, --advertise-kafka-addr, "inside://other:9092", --seeds panda-0]
  topics:
    image: kraft-kafka
    entrypoint: [bash, -c, "until rpk cluster health && rpk topic create orders -p 3 -r 3; do sleep 0.2; done"]
    environment: {RPK_BROKERS: "panda-0:9092"}
volumes:
  data:
