# A guest list: /cgi-bin/index.cgi?NAME adds a name. <img src=x>
name: guests
services:
  web:
    image: minimal
    command: httpd -f -p 8080 -h /www
    expose: [8080]
    environment:
      STORE: ${STORE:?<img src=x>}
    depends_on: [store]
    configs:
      - {source: page, target: /www/cgi-bin/index.cgi, mode: 0555}
    stop_signal: SIGKILL
    x-muster: {stable_for: 0s, drain_for: 0s}
  store:
    image: minimal
    command: httpd -f -p 8080 -h /www
    volumes:
      - ./names:/data
    configs:
      - {source: list, target: /www/cgi-bin/index.cgi, mode: 0555}
    stop_signal: SIGKILL
    x-muster: {stable_for: 0s, drain_for: 0s}

configs:
  page:
    content: |
      #!/bin/sh
      printf 'Content-Type: text/plain\r\n\r\n'
      wget -qO- "http://$$STORE/cgi-bin/index.cgi?$$QUERY_STRING" && exit
      echo "error: cannot reach $$STORE <img src=x>" >&2
      echo out of order
  list:
    content: |
      #!/bin/sh
      printf 'Content-Type: text/plain\r\n\r\n'
      touch "/data/$$QUERY_STRING"
      echo guests: $$(ls /data).
