services:
  web:
    image: minimal
    command: httpd -f -p 8080 -h /www
    expose: [8080]
    environment:
      GREETING: ${GREETING:-none}
    volumes: ["./www:/www:ro"]
