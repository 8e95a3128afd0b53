# Alert rules for Prometheus. tests/interop/monitoring.py makes each of them fire.
groups:
  - name: kraft
    rules:
      - alert: KraftNodeDown
        expr: up{job=~"kraft.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: "Read its log, and start it."
      - alert: KraftNoActiveController
        expr: sum by (job) (kraft_controller_active) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No controller is active, so no failed leader is replaced"
          description: "Start a majority of the voters."
      - alert: KraftBrokerFenced
        expr: max by (job) (kraft_brokers_registered - kraft_brokers_active) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} brokers are registered and not active"
          description: "Run 'kraft health'. Start them, or drain and remove them."
      - alert: KraftPartitionsWithoutLeader
        expr: max by (job) (kraft_partitions_without_leader) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can be neither read nor written"
          description: "Run 'kraft health', which names the brokers to start."
      - alert: KraftUnderMinIsr
        expr: sum by (job) (kraft_partitions_under_min_isr) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse acks=all"
          description: "Run 'kraft health', which names the replicas that lag."
      - alert: KraftUnderReplicated
        expr: max by (job) (kraft_partitions_lacking_replicas) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions lack a replica in their ISR"
          description: "Run 'kraft health', which names the replicas that lag."
      - alert: KraftDiskLow
        expr: kraft_log_dir_low == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} of {{ $labels.instance }} is nearly full"
          description: "Lower a retention, run 'kraft topics trim' or 'kraft balance', or enlarge the disk."
      - alert: KraftDiskFull
        expr: kraft_log_dir_full == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} of {{ $labels.instance }} refuses producers"
          description: "Lower a retention, run 'kraft topics trim' or 'kraft brokers drain', or enlarge the disk."
      - alert: KraftLogDamage
        expr: increase(kraft_log_damage_found_total[1h]) > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged records"
          description: "It repairs them from other replicas. Check its disk."
      - alert: KraftRequestErrors
        expr: >
          sum by (job, api) (rate(kraft_request_errors_total{api=~"Produce|Fetch|OffsetCommit"}[5m]))
          / sum by (job, api) (rate(kraft_request_seconds_count[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the responses to {{ $labels.api }} have errors"
          description: "The label 'error' of kraft_request_errors_total names them."
      - alert: KraftSlowProduce
        expr: histogram_quantile(0.99, rate(kraft_request_seconds_bucket{api="Produce"}[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Producers wait {{ $value | humanizeDuration }} for {{ $labels.instance }}"
          description: "Check the disks and the network of this broker and of its followers."
      - alert: KraftConnectionsNearLimit
        expr: kraft_connections / kraft_connections_limit > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse new clients"
          description: "Look for a client that leaks connections, or raise max.connections and the limit of open files."
      - alert: KraftGroupStalled
        expr: >
          max without (instance) (min_over_time(kafka_consumergroup_lag[10m])) > 0
          and max without (instance) (changes(kafka_consumergroup_current_offset[10m])) == 0
          and max without (instance) (delta(kafka_consumergroup_lag[10m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} commits nothing while {{ $labels.topic }}/{{ $labels.partition }} grows"
          description: "Run 'kraft groups describe'. Start its consumers, or delete the group."
      - alert: KraftFrequentRebalances
        expr: sum by (job) (rate(kraft_group_rebalances_total[10m])) > 0.1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Groups rebalance {{ $value | humanize }} times a second"
          description: "Look for consumers that restart, or exceed max.poll.interval.ms."
