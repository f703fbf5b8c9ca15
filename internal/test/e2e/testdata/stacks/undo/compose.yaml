x-app: &app
  image: toolbox
  environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: only-for-this-test}

services:
  web:
    <<: *app
    command: sh -ec 'psql -Atc "SELECT item FROM orders" >/tmp/index.html; exec httpd -f -p 3000 -h /tmp'
    ports: ["8000:3000"]
    healthcheck: {test: "wget -qO- 127.0.0.1:3000", interval: 1s, start_period: 1m}
    depends_on:
      migrate: {condition: service_completed_successfully}
  migrate:
    <<: *app
    command: psql -c "CREATE TABLE orders AS SELECT 'tea' AS item"
    depends_on:
      db: {condition: service_healthy}
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD: only-for-this-test}
    volumes: ["./data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -U postgres -h 127.0.0.1, interval: 2s, start_period: 3m}
