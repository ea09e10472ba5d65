# Sample Prometheus configuration for one gateway with three nodes. Give each gateway its own job,
# with a name that starts with "forebay", because the rules distinguish gateways by job.
rule_files:
  - rules.yml
  - alerts.yml

scrape_configs:
  - job_name: forebay
    scrape_interval: 15s
    static_configs:
      - targets: ["10.0.0.1:8420", "10.0.0.2:8420", "10.0.0.3:8420"]
    # If node.readToken is set, add:
    # authorization:
    #   credentials_file: /etc/prometheus/forebay-token

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]
