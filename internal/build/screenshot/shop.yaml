# The apps in the screenshot. All of them are BusyBox's web server, so no registry is needed.
name: shop
x-app: &app
  image: minimal
  command: httpd -f -vv -p 8080 -h /www
  expose: [8080]
  mem_limit: 128m
  configs:
    - {source: page, target: /www/index.html}
    - {source: fail, target: /www/cgi-bin/fail, mode: 0555}
services:
  storefront:
    <<: *app
    deploy: {replicas: 3}
    depends_on: [api]
    environment: {VERSION: "${VERSION:-1}"}
    x-muster: {hosts: [{host: shop.localhost, port: 8080, allow_http: true}]}
  api:
    <<: *app
    deploy: {replicas: 2}
    depends_on: [db]
    x-muster: {hosts: [{host: api.shop.localhost, port: 8080, allow_http: true}]}
  db:
    <<: *app
    volumes: ["orders:/data"]
volumes:
  orders:
configs:
  page: {content: Hello}
  fail:
    content: |
      #!/bin/sh
      printf 'Status: 500 Internal Server Error\r\n\r\n'
