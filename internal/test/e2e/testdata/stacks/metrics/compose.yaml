services:
  prometheus:
    image: prometheus
    restart: unless-stopped
    ports: ["8000:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml
      - data:/prometheus
volumes:
  data:
