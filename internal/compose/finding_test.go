package compose_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	testload "github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// multiply returns lines of which each refers to the one before it several times.
func multiply(format string) (text string) {
	for i := range 25 {
		text += fmt.Sprintf(format, i+1, i)
	}
	return text
}

func TestFindings(t *testing.T) {
	tier.Require(t, tier.Full)
	for _, c := range [][]string{
		{web("privileged: true\nlogging: {driver: a}\npid: host"), ":4: refused: services.web.priv", ":5: noted", ":6: refused"},
		{"x-a: &a\n  pid: host\n" + web("<<: *a"), "compose.yaml:2: refused: services.web.pid"},
		{web("pid: host") + "-- compose.override.yaml --\n\n" + web("pid: host"), "compose.override.yaml:5: refused"},
		{web("extends: {file: b, service: s}") + "-- b --\nservices:\n  s:\n    uts: host", "b:3: refused: services.s.uts"},
		{"include: [a/b]\n-- a/b --\n" + web("gpus: all"), "a/b:4: refused"},
		{web("volumes:\n- /a:/a\n- /run/docker.sock:/s\n- /b:/b:rshared"), ":6: refused", "Docker's", ":7: refused"},
		{web("sysctls: [vm.a=1]\ncap_add: [FLY]\nstop_signal: HALT"), ":4: refused", ":5: refused", ":6: refused"},
		{"x-muster: {user_namespace: true}\n" + web("volumes: [/srv:/s]"), ":5: refused", "cannot mount \"/srv\""},
		{"x-muster: {user_namespace: maybe}\n" + web(""), ":1: refused", "true or false"},
		{"x-muster: {hosts: [a.example]}\n" + web(""), ":1: refused", "move it into one"},
		{"include: [a]\n-- a --\nx-muster: {user_namespace: true}\n" + web(""), "a:1: refused", "included file"},
		{web("userns_mode: host\nx-muster: {user_namespace: true}"), ":4: refused", "contradicts"},
		{web("enviroment: []\nx-muster: {host: a}"), "did you mean environment?", "did you mean hosts?"},
		{web("x-muster: {backup_every: soon}\nx-musetr: 1"), "backup_every: it must be a duration", ":5: noted"},
		{web("ports:\n- 80\n- a:b\nmem_limit: lots\ncap_add: ALL"), ":6: refused", ":7: refused", ":8: refused"},
		{web("healthcheck:\n  test: a\n  interval: 5"), ":6: refused: services.web.healthcheck.interval"},
		{web("depends_on: [db]") + "  db: {image: db, depends_on: [web]}", ":5: refused", "db -> web -> db"},
		{web("depends_on:\n- db"), `:5: refused: services.web.depends_on: there is no service "db"`},
		{web("volumes: ['data:/a']"), `:4: refused: services.web.volumes: "data" is not defined`},
		{web("volumes: ['a:/a']") + "volumes: {a: }", ":4: refused", "a longer name"},
		{web("volumes: ['aa:/a']") + "volumes: {aa: {name: $SECRET}}", `"${SECRET}" cannot have`},
		{web("networks: [a]") + "networks: {a: {name: $SECRET}}", `${SECRET}" is not a name`},
		{"services:\n  web: {user: a}", ":2: refused: services.web: ", "neither an image"},
		{web("user: ${A:?$SECRET}\nhostname: ${B?why}"), ":4: refused: services.web.user: the variable A", "B is required (why)"},
		{web("user: a${A}"), ":4: noted: services.web.user: the variable A is not set"},
		{web("env_file: a\nvolumes: ['./a.conf:/a']"), ":4: refused", "no such file", ":5: refused", "like a file"},
		{web("secrets: [a, b]") + "secrets:\n  a: {file: a}\n  b: {environment: B}", ":6: refused", ":7: refused"},
		{"services:\n  web:\n    build: a", ":3: refused: services.web.build: cannot read a"},
		{"include: [compose.yaml]", "include each other"},
		{web("extends: web"), "Circular"},
		{web("image: again"), `:4: refused: the key "image" is in line 3`},
		{"services:\n\tweb: {}", ":2: refused: this line is indented with a tab"},
		{"services:\n  web:\n    image: a\n   user: b\n  db: {}\n", ":4: refused: this is not valid YAML"},
		{web("ports:\n  - 80\n  - 81\n  user: a\ntty: true"), ":7: refused: this is not valid YAML"},
		{web("user: \"a\ntty: true\ninit: true"), ":4: refused: this is not valid YAML"},
		{web("user\ntty: true"), ":4: refused: this is not valid YAML"},
		{web("ports: [80, 81\ntty: true"), ":4: refused: this is not valid YAML"},
		{web("command: [wget, -O, -, é]"), `:4: refused: a lone dash`, `write "-"`},
		{web("command: [é,\n  é, -]"), ":5: refused: a lone dash"},
		{web(`command: ["true"]# for now`), ":4: refused: this comment has no blank before it"},
		{web("command: |# for now\n  true"), ":4: refused: this comment has no blank before it"},
		{web(`command: "echo \'a\'"`), ":4: refused: a backslash between double quotes"},
		{"```yaml\n" + web(""), ":1: refused: this line is Markdown"},
		{web("user:\u00a0a\ntty: true"), ":4: refused: this line has a no-break space"},
		{"", "compose.yaml: refused", "empty"},
		{strings.Repeat("#\n", 600_000), "larger than 1024 KiB"},
		{"include: [a]\n-- a --\nx-a: " + strings.Repeat("[", 50) + strings.Repeat("]", 50), "a:1: refused: the file is nested"},
		{"x-a: " + strings.Repeat("[", 20_000), "nested more than 32"},
		{"x-a: &a [*a]", "nested more than 32"},
		{"x-0: &a0 a\n" + multiply("x-%[1]d: &a%[1]d [*a%[2]d, *a%[2]d]\n"), "aliases expanded"},
		{web("") + "-- .env --\nA0=a\n" + multiply("A%[1]d=$A%[2]d$A%[2]d$A%[2]d\n"), ".env: refused", "too large"},
		{web("ports: [$SECRET]"), ":4: refused: services.web.ports: it is not valid with the value of SECRET"},
		{web("environment: {A: 'hush${'}"), ":4: refused", "write ${NAME}"},
		{web("environment: {A: a$hush}"), ":4: noted", "write $$"},
		{web("environment: ['A: hush=1']"), ":4: refused", "write NAME=VALUE"},
		{web("environment:\n  A: *hush"), ":5: refused: this alias"},
		{web("environment:\n  A: !hush"), ":5: refused", "tag"},
		{web("") + "-- .env --\nA=1\nB='hush\nC=1", ".env:2: refused: the quote"},
		{web("env_file: a") + "-- a --\nA=1\nhush/hush", "a:2: refused: this line is not NAME=VALUE"},
	} {
		t.Run(c[1], func(t *testing.T) {
			text := findings(load(t, write(t, c[0])))
			t.Log(text)
			contains(t, text, c[1:]...)
			keepsSecrets(t, c[0], text)
		})
	}
}

func keepsSecrets(t *testing.T, file, text string) {
	t.Helper()
	if strings.Contains(strings.ToLower(text), "hush") {
		t.Errorf("%s\nreveals a value:\n%s", file, text)
	}
}

func TestFindings_NoneForDefaults(t *testing.T) {
	tier.Require(t, tier.Full)
	text := web("privileged: false\nipc: private\nports: [80]\nuser: ${OUTER:-$UNSET}\ncommand: a $$B\nsecrets: [s]") +
		"secrets: {s: {environment: PLAIN}}"
	if found := findings(load(t, write(t, text))); found != "" {
		t.Error(found)
	}
}

// paste translates a file without a directory.
func paste(t *testing.T, text string) *compose.Project {
	files := []composefile.File{{Name: "pasted", Content: []byte(text)}}
	source := composefile.Source{Name: "shop", Files: files, LookupEnv: lookUp}
	return compose.Translate(composefile.Load(t.Context(), source), compose.Options{})
}

func TestTranslate_WithoutDirectoryReadsNothingLocal(t *testing.T) {
	dir := write(t, web("")+"-- env --\nA=1\n-- Dockerfile --")
	t.Chdir(dir)
	for _, text := range []string{
		"include: [DIR/compose.yaml]",
		web("extends: {file: DIR/compose.yaml, service: web}"),
		web("env_file: DIR/env"),
		web("label_file: DIR/env"),
		web("volumes: ['./env:/a:ro']"),
		web("secrets: [a]") + "secrets: {a: {file: DIR/env}}",
		web("configs: [a]") + "configs: {a: {file: DIR/env}}",
		"services: {web: {build: DIR}}",
	} {
		contains(t, findings(paste(t, strings.ReplaceAll(text, "DIR", dir))), "refused", composefile.ErrNoDisk.Error())
	}
	t.Setenv("OF_THE_PROCESS", "a")
	p := paste(t, web("environment: [OF_THE_PROCESS, A=$OF_THE_PROCESS]\nconfigs: [a]")+"configs: {a: {content: b}}")
	contains(t, compact(p.Input()), "env:{A:}", "mountFiles:[{path:/a")
}

// checkAnyFile checks what holds for every input: a project is valid or refused, and the same each time.
func checkAnyFile(t *testing.T, text string) (accepted bool) {
	p := paste(t, text)
	if !strings.Contains(strings.ToLower(text), "hush") {
		keepsSecrets(t, text, findings(p))
	}
	if p.Files.Refusals() > 0 {
		return false
	}
	if first, second := compact(p.Input()), compact(paste(t, text).Input()); first != second {
		t.Errorf("%s\ngives\n%s\nand\n%s", text, first, second)
	}
	for _, s := range p.Services {
		check(t, s.App.Validate())
	}
	return true
}

func TestTranslate_AnyValueAtAnyKey(t *testing.T) {
	tier.Require(t, tier.Full)
	var keys []string
	for _, rule := range composefile.Rules() {
		for _, key := range rule.Keys {
			key, _, _ = strings.Cut(strings.TrimPrefix(rule.Parent+"."+key, "."), "=")
			keys = append(keys, strings.ReplaceAll(key, "*", "web"))
		}
	}
	values := strings.Fields(`$SECRET [$SECRET] $PLAIN [$PLAIN] ['$PLAIN:/a'] ['/a:$SECRET'] ['$PLAIN=1'] {a:_$SECRET} ` +
		`null [null] {a:_null} [] {} [[]] '' true -1 0 1.5 .nan 99999999999999999999 1s web [web]`)
	base := web("networks: [web]\nvolumes: ['web:/web']\nsecrets: [web]\nconfigs: [{source: web, target: /c}]") +
		"networks: {web: }\nvolumes: {web: }\nsecrets: {web: {environment: SECRET}}\nconfigs: {web: {content: a}}\n---\n"
	all := rand.New(rand.NewPCG(1, 2)).Perm(len(keys) * len(values))
	cases, accepted := all[:testload.Size(250, len(all))], 0
	for _, n := range cases {
		path := strings.Split(keys[n%len(keys)], ".")
		text := strings.ReplaceAll(values[n/len(keys)], "_", " ")
		for i := len(path) - 1; i >= 0; i-- {
			text = fmt.Sprintf("{%s: %s}", path[i], text)
			elements := map[string]string{"ports": "target: 1", "volumes": "type: volume, target: /v", "secrets": "source: web"}
			if i == 3 && elements[path[2]] != "" {
				text = fmt.Sprintf("[{<<: [%s, {%s}]}]", text, elements[path[2]])
			}
		}
		if checkAnyFile(t, base+text) {
			accepted++
		}
	}
	if t.Logf("%d of %d files were accepted", accepted, len(cases)); accepted < len(cases)/20 {
		t.Error("too few")
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(shortForms)
	f.Add(longForms)
	f.Add(web("labels: ['traefik.http.routers.a.rule=Host(`$PLAIN.example`)']\nx-muster: {hosts: a.example}"))
	f.Fuzz(func(t *testing.T, text string) { checkAnyFile(t, text) })
}
