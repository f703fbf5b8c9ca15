services:
  web:
    image: 127.0.0.1:5000/web
    command: httpd -f -h /www
    init: true
    environment:
      GREETING: ${GREETING:-none}
    volumes: ["./www:/www:ro"]
