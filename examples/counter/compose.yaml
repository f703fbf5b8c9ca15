# A page that counts its visits. It needs no registry: make run, or muster image build-minimal on a node, makes the
# image minimal from busybox.
services:
  page:
    image: minimal
    cpus: 0.25
    mem_limit: 128m
    user: root # it reads ./www also in a checkout that only its owner may read
    command: httpd -f -vv -p 8080 -h /www
    environment:
      TITLE: ${TITLE:-Welcome}
    ports:
      - 8080 # at any free port of the node
    volumes:
      - ./www:/www:ro
    depends_on:
      store:
        condition: service_healthy
    healthcheck: &listens
      test: netstat -ltn | grep -q :8080
      interval: 5s
    x-muster:
      stable_for: 1s
      drain_for: 1s
      hosts:
        - host: counter.localhost
          allow_http: true

  store:
    image: minimal
    cpus: 0.25
    mem_limit: 128m
    command: httpd -f -vv -p 8080 -h /www
    configs:
      - source: count
        target: /www/cgi-bin/index.cgi
        mode: 0555
    volumes:
      - visits:/data
    healthcheck: *listens
    x-muster:
      stable_for: 1s
      drain_for: 1s

volumes:
  visits:

configs:
  count:
    content: |
      #!/bin/sh
      date >> /data/visits
      printf 'Content-Type: text/plain\r\n\r\n'
      wc -l < /data/visits
