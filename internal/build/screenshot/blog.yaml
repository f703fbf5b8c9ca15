name: blog
x-app: &app
  image: minimal
  command: httpd -f -vv -p 8080 -h /www
  mem_limit: 128m
  configs: [{source: page, target: /www/index.html}]
services:
  site:
    <<: *app
    x-muster: {hosts: [{host: blog.localhost, port: 8080, allow_http: true}]}
  comments:
    <<: *app
    volumes: ["comments:/data"]
    x-muster: {hosts: [{host: comments.blog.localhost, port: 8080, allow_http: true}]}
volumes:
  comments:
configs:
  page: {content: Hello}
