x-caller: &caller
  image: toolbox
  environment:
    {PGHOST: db, PGUSER: postgres, PGPASSWORD: shop, MOCKS: "${MOCKS}", COUNTER: "${COUNTER}", RELEASE: "${RELEASE}"}
  volumes: ["./call.sh:/call.sh:ro"]

services:
  db:
    image: postgres
    restart: always
    environment: {POSTGRES_PASSWORD: shop}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -U postgres -h 127.0.0.1, interval: 3s, start_period: 3m}
    x-muster: {stable_for: 1s}
  web:
    <<: *caller
    restart: always
    command: sh -c 'while :; do sh /call.sh replica; touch /tmp/tried; sleep 3; done & exec nc -ll -p 8080 -e nc $$COUNTER'
    ports: ["8080:8080"]
    stop_grace_period: 1s
    deploy: {replicas: 2}
    x-muster:
      stable_for: 1s
      drain_for: 0s
      hosts: [{host: shop.internal, allow_http: true}]
      jobs:
        bill: {schedule: "@yearly", command: sh /call.sh job}
  migrate:
    <<: *caller
    command: sh -ec 'sh /call.sh one-shot; psql -c "create table if not exists orders as select 42 as total"'
    depends_on:
      db: {condition: service_healthy}
  report:
    <<: *caller
    command: sh -ec 'until psql -c "select 1"; do sleep 1; done; psql -c "table orders"; touch /tmp/ready; exec sleep 100000'
    healthcheck: {test: test -e /tmp/ready, interval: 3s, start_period: 3m}
    depends_on:
      migrate: {condition: service_completed_successfully}
    x-muster: {stable_for: 1s, deadline: 1m}
volumes: {data: {}}
