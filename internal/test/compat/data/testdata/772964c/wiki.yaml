services:
  migrate:
    image: tiny
    command: [/bin/toy, "${MIGRATION:-0}"]
    restart: "no"
  web:
    image: 127.0.0.1:5000/wiki
    environment:
      TOKEN: ${TOKEN}
    depends_on:
      migrate: {condition: service_completed_successfully}
    post_start:
      - command: [/bin/toy, "0"]
    stop_grace_period: 1s
    volumes: ["pages:/pages"]
    x-muster: {stable_for: 1s, drain_for: 1s}
volumes:
  pages:
