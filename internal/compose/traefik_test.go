package compose_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

const (
	shopRouter = "routers.a.rule=Host(`a.example`);"
	loginLabel = "middlewares.m.basicauth.users=u:$$2y"
)

// labelled returns a file whose service has labels below traefik.http, which are separated by semicolons.
func labelled(labels string) string {
	return web("labels:\n- traefik.enable=true" + strings.ReplaceAll(";"+labels, ";", "\n- traefik.http."))
}

// hostsOf returns the hosts of web, with !NAMES for what is untranslated.
func hostsOf(p *compose.Project) string {
	text := regexp.MustCompile(`:[0-9a-f]{4}([,\]])`).ReplaceAllString(compact(p.Service("web").App.Hosts), "$1")
	return regexp.MustCompile(`untranslated:\{names:\[(.*?)\].*?\}`).ReplaceAllString(text, "!$1")
}

func labelCases() [][3]string {
	const (
		uses  = shopRouter + "routers.a.middlewares=m;middlewares.m."
		below = shopRouter + "routers.b.rule=Host(`a.example`) && "
	)
	return [][3]string{
		{shopRouter + "services.s.loadBalancer.server.port=81", "[{host:a.example,port:81}]"},
		{shopRouter + "services.s.loadbalancer.sticky.cookie.name=io", "[{host:a.example,sticky:true}]"},
		{shopRouter + "services.s.loadbalancer.sticky.cookie=false", "[{host:a.example}]"},
		{uses + "compress.excludedcontenttypes=text/csv", "[{host:a.example,noCompression:true}]"},
		{uses + "compress.excludedcontenttypes=text/event-stream", "[{host:a.example}]"},
		{
			"routers.a.rule=(Host(`a.example`) || Host(`b.example`)) && PathPrefix(`/x/`);routers.a.middlewares=m@docker;" +
				"middlewares.m.stripprefix.prefixes=/x",
			"[{host:a.example/x,stripPath:true},{host:b.example/x,stripPath:true}]",
		},
		{
			shopRouter + "routers.b.rule=Host(`a.example`);routers.a.middlewares=m, n;" + loginLabel +
				";middlewares.n.ipallowlist.sourcerange=192.0.2.0/24",
			"[{host:a.example,logins:[u:$2y],allowFrom:[192.0.2.0/24]}]",
		},
		{
			uses + "headers.stsSeconds=60;middlewares.m.headers.customResponseHeaders.server=",
			"[{host:a.example,headers:[Server:,Strict-Transport-Security: max-age=60]}]",
		},
		{uses + "redirectregex.regex=/a(.*);middlewares.m.redirectregex.replacement=/b$${1}", "[{host:a.example,redirects:[/a(.*) /b${1}]}]"},
		{uses + "ratelimit.average=5", "[{host:a.example,rateLimit:5/1s,rateBurst:1}]"},
		{uses + "forwardauth.address=http://web:9/x", "[{host:a.example,forwardAuth:http://web:9/x,authHeaders:[]}]"},
		{uses + "forwardauth.address=http://elsewhere/x", "[{host:a.example,!no-service.m}]", "the file lacks"},
		{uses + "forwardauth.address=https://sso.example/x", "[{host:a.example,!m}]"},
		{uses + "chain.middlewares=m", "[{host:a.example,!middlewares}]"},
		{uses + "basicauth.users=u:$$apr1$$x", "[{host:a.example,!m}]", "--host web=a.example"},
		{uses + "basicauth.users=u:{SHA}x", "[{host:a.example,!m}]", "htpasswd -nB"},
		{uses + "basicauth.usersfile=/users", "[{host:a.example,!m}]", "htpasswd -nB"},
		{shopRouter + "routers.a.middlewares=login@file", "[{host:a.example,!login@file}]", "the middleware login@file"},
		{shopRouter + "routers.a.middlewares=$PLAIN", "[{host:a.example,!PLAIN}]"},
		{shopRouter + "routers.a.middleware=m", "[{host:a.example,!middleware}]"},
		{shopRouter + "routers.a.entrypoints=lan", "[{host:a.example,!entrypoint.lan}]", "entry point"},
		{below + "PathPrefix(`/admin/`);routers.b.middlewares=m", "[{host:a.example},{host:a.example/admin,!m}]"},
		{below + "PathPrefix(`/admin`);routers.b.middlewares=m", "[{host:a.example,!router.b},{host:a.example/admin,!m}]", "final slash"},
		{below + "Path(`/ws`)", "[{host:a.example}]"},
		{below + "Path(`/x`);routers.b.middlewares=m", "[{host:a.example},{host:a.example/x,!m,router.b}]"},
		{"routers.a.rule=Host(`a.example`) && !PathPrefix(`/admin`)", "[{host:a.example,!router.a}]"},
		{shopRouter + "routers.a.service=api@internal", "[{host:a.example,!router.a}]"},
		{"routers.a.rule=PathPrefix(`/`)", "null", "publishes nothing"},
	}
}

func TestTranslate_TraefikLabels(t *testing.T) {
	for _, c := range labelCases() {
		p := accept(t, write(t, labelled(c[0])))
		if labels := p.Services[0].App.Labels; hostsOf(p) != c[1] || len(labels) > 0 {
			t.Errorf("%s gives %s and %v", c[0], hostsOf(p), labels)
		}
		contains(t, findings(p), c[2])
	}
}

func TestTranslate_SettingsOfARemovedTraefik(t *testing.T) {
	tier.Require(t, tier.Full)
	const (
		open, locked, off = "[{host:a.example}]", "[{host:a.example,logins:[u:$2y]}]", "[{host:a.example,!traefik.enable}]"
		config            = "{providers: {docker: {}}, entryPoints: {web: {http: {middlewares: [m@docker]}}}}"
	)
	for settings, want := range map[string]string{
		"command: --providers.docker":                        open,
		"command: --api":                                     off,
		"command: --providers.docker.exposedByDefault=false": off,
		"command: --providers.docker --entrypoints.web.http.middlewares 'm@docker'":          locked,
		"environment: {TRAEFIK_PROVIDERS_DOCKER_EXPOSEDBYDEFAULT: false}":                    off,
		"environment: [TRAEFIK_PROVIDERS_DOCKER=true], env_file: traefik.env":                locked,
		"environment: [TRAEFIK_PROVIDERS_DOCKER=true], env_file: missing.env":                off,
		"volumes: ['./conf/traefik.yml:/traefik.yml:ro']":                                    locked,
		"volumes: [{type: bind, source: ./conf, target: /etc/traefik}]":                      locked,
		"command: --configFile=/c.yml, configs: [{source: c, target: /c.yml}]":               locked,
		"command: --providers.docker, volumes: ['/srv/traefik:/etc/traefik']":                off,
		"command: --providers.docker, ports: ['127.0.0.1:80:80']":                            "[{host:a.example,!entrypoint.http}]",
		"command: --providers.docker, network_mode: 'service:web'":                           "[{host:a.example,!entrypoint.http}]",
		"command: '--providers.docker --entrypoints.wan.address=:8443', ports: ['443:8443']": open,
	} {
		file := strings.Replace(labelled(shopRouter+loginLabel), "traefik.enable=true", "traefik.docker.network=n", 1) +
			"  edge: {image: 'traefik:v3', " + settings + "}\nconfigs: {c: {content: '" + config + "'}}\n" +
			"-- compose.override.yaml --\nservices: {edge: !reset null}\n-- conf/traefik.yml --\n" + config +
			"\n-- traefik.env --\nTRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES=m@docker"
		if got := hostsOf(accept(t, write(t, file))); got != want {
			t.Errorf("%s gives %s, want %s", settings, got, want)
		}
	}
}

func TestAddHost_ConfirmsOnlyThatHost(t *testing.T) {
	p := accept(t, write(t, labelled(shopRouter+loginLabel+
		";routers.b.rule=Host(`a.example`) && PathPrefix(`/admin`);routers.b.middlewares=m"+
		";routers.c.rule=Host(`a.example`) && PathPrefix(`/sso/`);routers.c.middlewares=sso@file")))
	s := p.Services[0]
	contains(t, compact(s.ServedHosts()), "[{host:a.example/admin,logins:[u:$2y]}]")
	s.AddHost(model.HostInput{Host: "A.example", Pinned: new(true)})
	contains(t, compact(s.ServedHosts()), "[{host:a.example/admin,logins:[u:$2y],pinned:true},{host:a.example,")
}

func TestTranslate_MixedLabels(t *testing.T) {
	tier.Require(t, tier.Full)
	random := rand.New(rand.NewPCG(1, 2))
	cases := labelCases()
	for range 200 {
		byName := map[string]string{}
		for range 3 {
			for label := range strings.SplitSeq(cases[random.IntN(len(cases))][0], ";") {
				name, value, _ := strings.Cut(label, "=")
				byName[name] = value[:len(value)-random.IntN(len(value)+1)*(random.IntN(5)/4)]
			}
		}
		labels := "labels:"
		for name, value := range byName {
			labels += fmt.Sprintf("\n  traefik.http.%s: %q", name, value)
		}
		checkAnyFile(t, web(labels))
	}
}

func TestTranslate_RefusesTooManyRoutes(t *testing.T) {
	labels := loginLabel
	for i := range 11 {
		labels += fmt.Sprintf(";routers.r%d.rule=Host(%s)", i, strings.Repeat("`a.example`,", 100))
	}
	contains(t, findings(load(t, write(t, labelled(labels)))), "more than 1024 routes")
}
