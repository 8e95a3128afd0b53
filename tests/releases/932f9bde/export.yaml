topics:
  - name: avro
    partitions: 1
    replication_factor: 3
    config:
      confluent.value.schema.validation: "true"
  - name: codecs
    partitions: 1
    replication_factor: 3
    config:
      cleanup.policy: delete
      delete.retention.ms: 86400000
      max.message.bytes: 1048588
      message.timestamp.type: CreateTime
      retention.bytes: -1
      retention.ms: -1
  - name: holed
    partitions: 1
    replication_factor: 1
    config: {}
  - name: jobs
    partitions: 1
    replication_factor: 3
    config: {}
  - name: journaled
    partitions: 1
    replication_factor: 3
    config: {}
  - name: json
    partitions: 1
    replication_factor: 3
    config: {}
  - name: mirror
    partitions: 1
    replication_factor: 3
    config:
      mirror.source: "a/b"
  - name: orders
    partitions: 3
    replication_factor: 3
    config:
      max.message.bytes: 500000
      segment.ms: 1
  - name: payments
    partitions: 1
    replication_factor: 3
    config:
      cleanup.policy: delete
      delete.retention.ms: 86400000
      max.message.bytes: 1048588
      message.timestamp.type: CreateTime
      retention.bytes: -1
      retention.ms: -1
  - name: prices
    partitions: 1
    replication_factor: 3
    config:
      cleanup.policy: compact
      delete.retention.ms: 3153600000000
      min.cleanable.dirty.ratio: "0.01"
      segment.ms: 1
  - name: protobuf
    partitions: 1
    replication_factor: 3
    config: {}
  - name: purged
    partitions: 1
    replication_factor: 3
    config:
      cleanup.policy: compact
      delete.retention.ms: 3153600000000
  - name: resumed
    partitions: 1
    replication_factor: 3
    config:
      internal.segment.bytes: 4000
  - name: table
    partitions: 1
    replication_factor: 3
    config:
      cleanup.policy: compact
      delete.retention.ms: 86400000
      max.compaction.lag.ms: 9223372036854775807
      max.message.bytes: 1048588
      message.timestamp.type: CreateTime
      min.cleanable.dirty.ratio: "1.0"
      retention.bytes: -1
      retention.ms: -1
      segment.ms: 1
  - name: transfers
    partitions: 1
    replication_factor: 3
    config: {}
  - name: wide
    partitions: 1
    replication_factor: 1
    config: {}
acls:
  - principal: User:ann
    allow: [read, describe]
    topic: orders
  - principal: User:bob
    allow: [write]
    topic: pri
    prefixed: true
  - principal: User:bob
    deny: [all]
    group: classic
    host: "192.0.2.1"
quotas:
  - ip: "192.0.2.1"
    connection_creation_rate: 100
  - user: ann
    producer_byte_rate: 1000000
  - user: bob
    producer_byte_rate: 1000000
