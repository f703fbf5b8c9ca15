services:
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD: shop}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -U postgres -h 127.0.0.1, interval: 2s, start_period: 3m}
    x-muster: {stable_for: 1s, verify_every: 0s}
  web:
    image: toolbox
    command: sh /app/web.sh
    environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: shop, PAYMENTS: "${PAYMENTS}"}
    expose: [8080]
    secrets: [app-key]
    volumes: ["uploads:/uploads", "./web.sh:/app/web.sh:ro"]
    depends_on:
      db: {condition: service_healthy}
    x-muster: {stable_for: 1s, verify_every: 0s, hosts: [shop.example]}
volumes: {data: {}, uploads: {}}
secrets:
  app-key: {external: true}
