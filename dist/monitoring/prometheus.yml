# For the cluster of `kraft up`: prometheus --config.file dist/monitoring/prometheus.yml
# For another cluster, list the metrics.listener of each node. Each cluster is a job whose name begins with "kraft".
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: kraft
    # `kraft up` serves all nodes at one address, and names them in the label `instance`.
    honor_labels: true
    static_configs:
      - targets: ["127.0.0.1:9080"]
