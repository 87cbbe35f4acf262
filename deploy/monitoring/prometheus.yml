# A sample configuration of Prometheus for three hosts. The targets are the nodes' http.listeners.
# alerts.yml and dashboard.json need these job names, and a label `cluster` that differs between clusters.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: jackdaw-broker
    static_configs:
      - targets: [host-1:9640, host-2:9640, host-3:9640]
        labels: {cluster: main}
    # With authentication, the series of topics and groups need a user who may describe the cluster, and https:// in http.listeners.
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/jackdaw-ca.pem}
    # basic_auth: {username: prometheus, password_file: /etc/prometheus/jackdaw-password}

  - job_name: jackdaw-controller
    static_configs:
      - targets: [host-1:9641, host-2:9641, host-3:9641]
        labels: {cluster: main}
    # With https:// in http.listeners, add scheme and tls_config. With http.metrics.login.required, also add basic_auth.
