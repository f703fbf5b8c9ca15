services:
  migrate:
    image: tiny
    command: [/bin/toy, "0"]
  page:
    image: layered
    command: [/bin/listener]
    stop_grace_period: 1s
    environment:
      MODE: ${MODE:-first}
    depends_on:
      migrate: {condition: service_completed_successfully}
    ports: ["8081:80"]
    secrets: [password, token]
    volumes:
      - ./data:/data # the only path that is written to
      - ./themes:/themes
      - ./app.conf:/etc/app.conf
      - ./html:/html:ro
      - cache:/cache
    x-muster:
      stable_for: 1s
      drain_for: 1s
      alert_after: 5m
      secret_env: {PASSWORD: password}
      hosts:
        - {host: blog.internal, port: 80, sticky: true, rate_limit: 10/s}
        - {host: blog.internal/admin, port: 80, logins: ["ann:example"], allow_from: [192.0.2.0/24]}
        - {host: www.blog.internal, redirect_to: blog.internal}
      jobs:
        clean: {schedule: "0 3 29 2 *", time_zone: Europe/Berlin, command: [/bin/toy, "0"], retries: 1}
volumes:
  cache:
secrets:
  password: {external: true}
  token: {file: ./token}
