services:
  web:
    build: .
    volumes: ["pages:/pages"]
    x-muster: {stable_for: 1s, verify_every: 0s}
volumes: {pages: {}}
