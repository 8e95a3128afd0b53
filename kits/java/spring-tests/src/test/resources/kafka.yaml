topics:
  - {name: invoices, partitions: 5, replication_factor: 3}
