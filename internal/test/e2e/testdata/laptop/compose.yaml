services:
  web:
    image: 127.0.0.1:5000/web
    command: httpd -f -h /www
    init: true
    environment:
      GREETING: ${GREETING:-none}
    volumes: ["./www:/www:ro", "data:/data"]
    depends_on:
      migrate: {condition: service_completed_successfully}

  migrate:
    image: 127.0.0.1:5000/web
    command: sh -e /migrate.sh
    restart: "no"
    volumes: ["./migrate.sh:/migrate.sh:ro", "data:/data"]

volumes:
  data:
