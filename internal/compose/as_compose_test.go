package compose_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
)

func composeSource(t *testing.T, text string) composefile.Source {
	source, err := composefile.Find(write(t, text), composefile.Source{LookupEnv: lookUp, AsCompose: true})
	check(t, err)
	return source
}

func TestTranslate_UnsetsVariablesOnlyAsCompose(t *testing.T) {
	text := web("environment: {UNSET: , OUTER: , DAY: 2024-01-02}")
	released := accept(t, write(t, text))
	contains(t, findings(released), "keeps the image's", "DAY: as in Docker Compose, a date")
	contains(t, compact(released.Services[0].App.Runtime.UnsetEnv), "null")
	p := compose.Translate(composefile.Load(t.Context(), composeSource(t, text)), compose.Options{})
	contains(t, compact(p.Input()), "unsetEnv:[UNSET]", "DAY:2024-01-02 00:00:00 +0000 UTC")
}

func TestTranslate_Hooks(t *testing.T) {
	p := accept(t, write(t, web("post_start: [{command: warm up, user: root, environment: [A=$PLAIN]}]\n"+
		"pre_stop: [{command: [flush], working_dir: /srv, privileged: false}]")))
	contains(t, compact(p.Input()), "postStart:[{command:[warm,up],user:root,envPrefix:MUSTER_POST_START_1_}]",
		"preStop:[{command:[flush],dir:/srv}]", "MUSTER_POST_START_1_A:hush4", "unsetEnv:[MUSTER_POST_START_1_A]")
	contains(t, findings(load(t, write(t, web("post_start: [{command: []}]\npre_stop: [{command: a, privileged: true}]")))),
		":4: refused: services.web.post_start", ":5: refused: services.web.pre_stop.privileged")
}

func TestTranslate_GivesTheOverrideThatReplacesTraefik(t *testing.T) {
	const socket = "volumes: ['/var/run/docker.sock:/var/run/docker.sock']"
	const proxy = "  edge: {image: 'traefik:3', " + socket + "}\n"
	for _, c := range [][2]string{
		{"depends_on: [edge, db]", proxy},
		{"depends_on: {edge: {condition: service_started}, db: {condition: service_healthy}}", proxy},
		{"links: ['edge:front', 'db:sql']", proxy},
		{"depends_on: [db]", "  edge: {image: traefik, command: '--providers.docker.endpoint=tcp://guard:2375'}\n" +
			"  guard: {image: guard, " + socket + "}\n"},
	} {
		text := web(c[0]+"\nexpose: [80]\nlabels: [traefik.enable=true, 'traefik.http.routers.a.rule=Host(`shop.example`)']") +
			"  db: {image: db}\n" + c[1]
		_, override, _ := strings.Cut(findings(load(t, write(t, text))), "file of -f: ")
		p := accept(t, write(t, text+"-- compose.override.yaml --\n"+override))
		contains(t, compact(p.Service("web")), "shop.example", "dependsOn:[{app:db,")
		if len(p.Services) != 2 {
			t.Errorf("%s leaves %d services", override, len(p.Services))
		}
	}
}

func TestConfig(t *testing.T) {
	source := composeSource(t, web("privileged: true\nuser: $OUTER\nenv_file: vars\nvolumes: ['./d:/d']")+
		"  tool: {image: a, profiles: [tools], depends_on: [web]}\n-- vars --\nPRICE='5$'\n")
	for want, o := range map[string]composefile.ConfigOptions{
		"PRICE: 5$$":                {},
		"source: " + source.Dir:     {},
		"source: ./d":               {NoResolvePaths: true},
		"user: $OUTER":              {NoInterpolate: true},
		"env_file:":                 {NoResolveEnv: true},
		"depends_on:\n      web:\n": {Services: []string{"tool"}},
	} {
		m, found := composefile.Config(t.Context(), source, o)
		if m == nil {
			t.Fatal(found)
		}
		text, err := m.Marshal("yaml")
		check(t, err)
		contains(t, string(text), want, "privileged: true")
	}
	if m, _ := composefile.Config(t.Context(), source, composefile.ConfigOptions{Services: []string{"none"}}); m != nil {
		t.Error("an unknown service is accepted")
	}
}
