# A job for the targets of the cluster main. muster.key has a VIEWER key, and muster-ca.crt is ca/ca.crt of the server's
# data directory.
scrape_configs:
  - job_name: muster
    http_sd_configs:
      # Without include=unhealthy, a dead target vanishes, and an alert on up == 0 never fires.
      - url: https://muster.example.com:9000/discovery/prometheus?cluster=main&include=unhealthy
        refresh_interval: 15s
        authorization: {type: Bearer, credentials_file: /etc/prometheus/muster.key}
        tls_config: {ca_file: /etc/prometheus/muster-ca.crt}
    relabel_configs:
      # This label changes with the health of a target. Each change would start new series, and end a firing alert.
      - {action: labeldrop, regex: muster_health}
