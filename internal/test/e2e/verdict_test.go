package e2e_test

import (
	"path/filepath"
	"testing"
)

// proxiedProject has nginx before an app without a check, which listens only after $PAUSE seconds.
const proxiedProject = `
name: shop
services:
  proxy:
    image: nginx
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    depends_on: [web]
    x-muster: {stable_for: 0s, drain_for: 0s, deadline: "${DEADLINE:-2m}", hosts: [shop.localhost]}
  web:
    image: toolbox
    command: sh -c "sleep ${PAUSE:-0}; exec httpd -f -p 3000 -h /www"
    environment: [STATUS]
    configs: [{source: page, target: /www/cgi-bin/index.cgi, mode: 0755}]
    stop_grace_period: 1s
    deploy: {update_config: {order: start-first}}
    x-muster: {stable_for: 1s, drain_for: 0s, deadline: "${DEADLINE:-2m}"}
configs:
  nginx:
    content: |
      user root;
      pid /tmp/pid;
      error_log stderr notice;
      events {}
      http { access_log off; server { location / { proxy_pass http://web:3000; } } }
  page:
    content: |
      #!/bin/sh
      echo "the page gives $$STATUS" >&2
      printf "Status: $$STATUS Page\r\n\r\n"
`

func TestVerdict_BehindNginx(t *testing.T) {
	site := newAppSite(t, 1, "--volume-backup-to", t.TempDir())
	site.createKey()
	site.mustCLI("image", "import", "toolbox", stackLayout(t, "toolbox"))
	site.mustCLI("image", "import", "nginx", stackLayout(t, "nginx"))
	runComposeSteps(t, site, proxiedProject, []composeStep{
		{`STATUS=200 PAUSE=0 DEADLINE=2m muster up --wait`, exitOK, "shop.localhost"},
		{
			`STATUS=500 PAUSE=0 DEADLINE=15s muster up --rehearse 2>&1 | grep -oE '^  (web|proxy) [|]' | uniq`,
			exitOK, "  web |\n  proxy |",
		},
		{`STATUS=200 PAUSE=8 DEADLINE=2m c up --wait && muster project history shop | grep '^2 *yes'`, exitOK, "~web"},
		{`STATUS=500 PAUSE=0 DEADLINE=15s muster up --wait`, exitWait, "| the page gives 500"},
		{`muster why shop`, exitOK, "(500)"},
		{`muster project rollback shop --wait`, exitOK, "returns to version 2"},
	})
}

// crashingProject prints the recorded crash of Node.js, and exits with $END.
const crashingProject = `
name: shop
x-base: &base {image: toolbox, stop_grace_period: 1s, environment: [END], x-muster: {stable_for: 0s}}
services:
  migrate: {<<: *base, command: sh -c "cat /crash; exit $$END", restart: "no", volumes: ["./crash:/crash:ro"]}
  web: {<<: *base, command: sleep 1d, depends_on: {migrate: {condition: service_completed_successfully}}}
`

func TestVerdict_ACrashIsToldBriefly(t *testing.T) {
	recorded, err := filepath.Abs("../../text/crashlog/testdata/node.txt")
	check(t, err)
	site := newAppSite(t, 1)
	site.mustCLI("image", "import", "toolbox", stackLayout(t, "toolbox"))
	runComposeSteps(t, site, crashingProject, []composeStep{
		{`cp '` + recorded + `' crash && END=0 muster up --wait`, exitOK, "COMPLETED"},
		{`END=1 muster up --wait 2>&1 | tee out && test $(wc -l <out) -le 22 && grep -q 'status 1: .*"mailed"' out`, exitOK, "FAILED"},
		{`END=2 c up -d`, exitFailure, `migrate-1 | error: column "mailed"`},
	})
}

// splitProject has an app with data, and one without. Each prints the recorded crash of gunicorn unless it may sleep.
const splitProject = `
name: shop
x-base: &base {image: toolbox, stop_grace_period: 1s, x-muster: {stable_for: 2s, deadline: "$DEADLINE"}}
services:
  api: {<<: *base, command: sh -c "$API; cat /crash; exit 3", volumes: ["./crash:/crash:ro", "data:/data"]}
  site: {<<: *base, command: sh -c "$SITE; cat /crash; exit 3", volumes: ["./crash:/crash:ro"]}
  page: {<<: *base, command: httpd -f, expose: [80]}
volumes: {data: }
`

func TestVerdict_AFailureNamesItsErrorAndOnlyUsefulAdvice(t *testing.T) {
	recorded, err := filepath.Abs("../../text/crashlog/testdata/gunicorn.txt")
	check(t, err)
	site := newAppSite(t, 1, "--volume-backup-to", t.TempDir())
	site.createKey()
	site.mustCLI("cluster", "forwarding", "open") // in which a plan warns of the feed's private addresses
	site.mustCLI("image", "import", "toolbox", stackLayout(t, "toolbox"))
	const (
		good    = `API='sleep 1d' SITE='sleep 1d' DEADLINE=2m `
		badAPI  = `API=true SITE='sleep 1d' DEADLINE=15s `
		badSite = `API='sleep 1d' SITE=true DEADLINE=15s `
	)
	runComposeSteps(t, site, splitProject, []composeStep{
		{`cp '` + recorded + `' crash && ` + good + `muster up --plan`, exitOK, "the discovery feed has"},
		{badAPI + `muster up --wait >out 2>&1; ! grep 'discovery feed' out && grep DEPLOYING out`, exitOK, "KeyError"},
		{good + `muster up --wait`, exitOK, "RUNNING"},
		{badSite + `muster up --backup --wait 2>&1 | tee out && ! grep -q with-data out`, exitOK, "FAILED"},
		{good + `muster up --wait`, exitOK, "RUNNING"},
		{badAPI + `muster up --backup --wait`, exitWait, "--with-data"},
	})
}

// frontedProject has a site with a domain, and one with only a forwarded port.
const frontedProject = `
name: shop
x-base: &base
  image: toolbox
  command: httpd -f -p 8080 -h /www
  configs: [{source: page, target: /www/cgi-bin/index.cgi, mode: 0755}]
  stop_grace_period: 1s
services:
  web:
    <<: *base
    environment: {STATUS: 200}
    x-muster: {stable_for: 0s, drain_for: 0s, deadline: 15s, hosts: [{host: shop.localhost, port: $PORT}]}
  api:
    <<: *base
    environment: [STATUS]
    ports: ["8000:8080"]
    x-muster: {stable_for: 0s, drain_for: 0s, deadline: 15s}
configs:
  page:
    content: |
      #!/bin/sh
      printf "Status: $$STATUS Page\r\n\r\n"
`

func TestVerdict_VisitorsKeepTheFrontThatWorks(t *testing.T) {
	site := newAppSite(t, 1)
	site.mustCLI("image", "import", "toolbox", stackLayout(t, "toolbox"))
	runComposeSteps(t, site, frontedProject, []composeStep{
		{`STATUS=200 PORT=8080 muster up --wait`, exitOK, "shop.localhost"},
		{`STATUS=500 PORT=8080 muster up --wait`, exitWait, "the front page of port 8000 used to work"},
		{`STATUS=200 PORT=8081 muster up --wait`, exitWait, "web gives no answer at port 8081"},
		{`muster host list`, exitOK, "port=8080"},
		{`STATUS=200 PORT=8080 muster up --wait`, exitOK, "RUNNING"},
		{`muster deploy shop/web --host shop.localhost,port=8081 --wait`, exitWait, "visitors keep the previous route"},
		{`muster why shop/web`, exitOK, "web gives no answer at port 8081"},
	})
}
