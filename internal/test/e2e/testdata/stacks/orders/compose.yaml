x-app: &app
  image: toolbox
  environment:
    PGHOST: db
    PGUSER: postgres
    PGPASSWORD: ${DB_PASSWORD}
    EDITION: edition-1
  volumes: ["./app:/app:ro"]
  networks: [back]
  depends_on:
    migrate: {condition: service_completed_successfully}
    queue: {condition: service_healthy}

services:
  proxy:
    image: nginx
    ports: ["8000:80"]
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]
    networks: [front]
    depends_on: [api]
  api:
    <<: *app
    command: httpd -f -p 3000 -h /app
    networks: [front, back]
  worker:
    <<: *app
    command: sh /app/worker.sh
    restart: unless-stopped
  migrate:
    <<: *app
    command: psql -v ON_ERROR_STOP=1 -f /migrations/schema.sql
    volumes: ["./migrations:/migrations:ro"]
    depends_on:
      db: {condition: service_healthy}
  queue:
    image: redis
    command: redis-server --protected-mode no --appendonly yes
    volumes: ["queue:/data"]
    networks: [back]
    healthcheck: {test: [CMD, redis-cli, ping], interval: 3s, start_period: 1m}
  db:
    image: postgres
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes: ["./data:/var/lib/postgresql/data"]
    networks: [back]
    healthcheck: {test: pg_isready -U postgres -h 127.0.0.1, interval: 3s, start_period: 3m}

networks:
  front:
  back: {internal: true}
volumes:
  queue:
