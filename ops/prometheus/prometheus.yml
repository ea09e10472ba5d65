# A Prometheus for one gateway of three nodes. Give each gateway a job whose name begins with
# "forebay": the rules tell gateways apart by their job.
rule_files:
  - rules.yml
  - alerts.yml

scrape_configs:
  - job_name: forebay
    scrape_interval: 15s
    static_configs:
      - targets: ["10.0.0.1:8420", "10.0.0.2:8420", "10.0.0.3:8420"]
    # With node.readToken:
    # authorization:
    #   credentials_file: /etc/prometheus/forebay-token

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["localhost:9093"]
