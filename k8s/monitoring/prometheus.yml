# For a Prometheus without the operator: the three machines of docs/operate/install.md#installing-by-hand.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [rules.yaml]
alerting:
  alertmanagers:
    - static_configs:
        - targets: [localhost:9093]
scrape_configs:
  - job_name: portcullis
    metrics_path: /metrics
    static_configs:
      - targets: [node-1:7001, node-2:7001, node-3:7001]
