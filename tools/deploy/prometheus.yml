# Prometheus for the nodes of docker-compose.yml. `ringraft cluster prepare` writes such a file for your cluster.
# The dashboards select the job by this name. An interval of a few seconds suits them: metrics change once a second.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: ringraft
    metrics_path: /metrics
    static_configs:
      - targets:
          - node1:8080
          - node2:8080
          - node3:8080
          - node4:8080
          - node5:8080
