# Scrapes three nodes. `metrics` has the totals. `queues` has per-queue figures; omit it if there are very many queues.
# `conditions` has what the verdict finds.
global:
  scrape_interval: 15s
rule_files: [rules.yml]
scrape_configs:
  - job_name: metrics
    static_configs:
      - targets: ["n1:15692", "n2:15692", "n3:15692"]
  - job_name: queues
    scrape_interval: 60s
    metrics_path: /metrics/detailed
    params:
      family: [queue_coarse_metrics, queue_consumer_count, ra_metrics, warren_queue_parked, warren_queue_counts_estimated]
    static_configs:
      - targets: ["n1:15692", "n2:15692", "n3:15692"]
  - job_name: conditions
    scrape_interval: 60s
    metrics_path: /metrics/conditions
    static_configs:
      - targets: ["n1:15692", "n2:15692", "n3:15692"]
