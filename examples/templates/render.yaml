# All four files: muster render --config render.yaml --watch
quiet: 500ms
targets:
  - template: nginx.tmpl
    output: /etc/nginx/conf.d/upstreams.conf
    check: nginx -t
    reload: nginx -s reload
  - template: haproxy.tmpl
    output: /etc/haproxy/haproxy.cfg
    check: haproxy -c -f {}
    reload: systemctl reload haproxy
  - template: traefik.tmpl
    output: /etc/traefik/muster.yml
  - template: prometheus.tmpl
    output: /etc/prometheus/prometheus.yml
    check: promtool check config {}
    reload: systemctl reload prometheus
