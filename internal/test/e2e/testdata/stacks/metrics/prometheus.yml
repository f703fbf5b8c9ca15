scrape_configs:
  - job_name: edition-1
    scrape_interval: 2s
    static_configs:
      - targets: ["prometheus:9090"]
