# Prometheus for a cluster of three on this machine (configs/three-node, or loglog dev):
#   prometheus --config.file=configs/observability/prometheus.yml
# For other machines, put each node's listen.admin here. By default it can be reached only from the
# node's own machine.

global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  # The alerts and the dashboard need this name.
  - job_name: loglog
    # For nodes with certificates (docs/operations/security.md):
    #   scheme: https
    #   tls_config: { ca_file: certs/ca.crt, server_name: node.loglog }
    #   authorization: { credentials_file: token }
    # One item for each cluster. The alerts and the dashboard tell them apart by this label.
    static_configs:
      - targets: ["127.0.0.1:19196", "127.0.0.1:19296", "127.0.0.1:19396"]
        labels: { cluster: local }
