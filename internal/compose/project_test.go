package compose_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/text/textfile/texttest"
	"github.com/muster-cloud/muster/model"
)

// secret is the value of $SECRET. No message may have one of its parts.
const secret = "Hush1:hush2 hush3"

func lookUp(name string) (string, bool) {
	value, ok := map[string]string{"SECRET": secret, "PLAIN": "hush4", "OUTER": "outer"}[name]
	return value, ok
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write makes the directory of the project shop from a compose.yaml, followed by other files in the format txtar.
func write(t *testing.T, text string) string {
	dir := filepath.Join(t.TempDir(), "shop")
	archive := txtar.Parse([]byte("-- compose.yaml --\n" + text))
	check(t, txtar.Write(archive, dir))
	return dir
}

func load(t *testing.T, dir string, binds ...model.Bind) *compose.Project {
	t.Helper()
	source, err := composefile.Find(dir, composefile.Source{LookupEnv: lookUp})
	check(t, err)
	return compose.Translate(composefile.Load(t.Context(), source), compose.Options{Binds: binds})
}

func accept(t *testing.T, dir string, binds ...model.Bind) *compose.Project {
	t.Helper()
	p := load(t, dir, binds...)
	if p.Files.Refusals() > 0 {
		t.Fatal(findings(p))
	}
	return p
}

func findings(p *compose.Project) string {
	var text strings.Builder
	for _, f := range p.Files.Findings() {
		fmt.Fprintln(&text, f)
	}
	return text.String()
}

// web returns a file with further keys of the service web, from line 4 on.
func web(keys string) string {
	return "services:\n  web:\n    image: web\n    " + strings.ReplaceAll(keys, "\n", "\n    ") + "\n"
}

// compact returns JSON without quotes.
func compact(value any) string {
	text, _ := json.Marshal(value)
	return strings.ReplaceAll(string(text), `"`, "")
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in\n%s", part, text)
		}
	}
}

func TestTranslate_Settings(t *testing.T) {
	tier.Require(t, tier.Full)
	const db = "  db: {image: db, volumes: [/data]}\n"
	for _, c := range [][]string{
		{web(`command: sh -c 'echo $$A "b"'`), `command:[sh,-c,echo $A \b\]`},
		{web("entrypoint: ''\ncommand: run"), "entrypoint:[],command:[run]"},
		{web("user: '1:2'\nworking_dir: /a/\nstop_signal: INT"), "user:1:2,dir:/a,stopSignal:INT"},
		{web("stop_grace_period: 1s\ninit: false\ntty: true"), "stopGrace:1000000000,init:false,tty:true"},
		{web("environment: [OUTER, UNSET, 'A=']"), "env:{A:,OUTER:outer}"},
		{web("restart: unless-stopped"), "restart:{when:ALWAYS,attempts:-1}"},
		{web("restart: no"), "when:NEVER"},
		{web("restart: on-failure:3"), "restart:{when:ON_FAILURE,attempts:3}"},
		{web("deploy: {restart_policy: {delay: 2s, max_attempts: 4}}"), "when:ALWAYS,backoff:2000000000,attempts:4"},
		{web("cpus: 0.29\nmem_limit: 1g\nmem_reservation: 600m"), "cpuLimit:29,memLimitMb:1024", "ReservationMb:600"},
		{web("cpu_quota: 50000\nmem_limit: 6m\nstorage_opt: {size: 1G}"), "cpuLimit:50,memLimitMb:32,diskLimitMb:1024"},
		{web("deploy: {resources: {reservations: {cpus: '2', memory: 2g}}}"), "cpuReservation:200,memReservationMb:2048"},
		{web("deploy: {replicas: 3, update_config: {order: start-first, parallelism: 0}}"), "replicas:3", "surge:3"},
		{web("deploy: {placement: {constraints: [node.labels.a == b, node.hostname==n]}}"), "nodeId:n,nodeSelector:{a:b}"},
		{web("read_only: true\ncap_drop: [ALL]\ncap_add: [CAP_CHOWN]"), "readOnly:true,capDrop:[ALL]", "[CAP_CHOWN]"},
		{web("security_opt: [no-new-privileges]\npids_limit: 50"), "noNewPrivileges:true,pidsLimit:50"},
		{web("ulimits: {core: 0, nofile: {soft: 1, hard: 2}, memlock: -1}"), "[core=0:0,memlock=-1:-1,nofile=1:2]"},
		{web("extra_hosts: {a: host-gateway}\ndns: 192.0.2.1"), "extraHosts:[a:host-gateway],dns:[192.0.2.1]"},
		{web("healthcheck: {test: a || b}"), "command:[/bin/sh,-c,a || b],interval:30000000000", "failAfter:3"},
		{web("healthcheck: {disable: true}"), "checks:[]"},
		{web("healthcheck: {retries: 9}"), "kind:HEALTHCHECK,failAfter:9}"},
		{web("ports: ['127.0.0.1:81:80', 53/udp]"), "{port:81,target:80,protocol:TCP,address:127.0.0.1},{target:53,"},
		{web("ports: ['9998-10001:9998-10001']"), "ports:[{port:9998,target:9998,count:4,protocol:TCP}]"},
		{web("expose: [3000]"), "port:3000"},
		{web("network_mode: none"), "networks:[none.web]", "internal:true"},
		{web("networks: [a]") + "networks: {a: {internal: true}}", "networks:[a]", "internal:true"},
		{web("networks: [a, default]") + "networks: {a: {external: true}}", "networks:[default,external:a]"},
		{web("container_name: cc\nhostname: a.b\nlinks: ['db:sql']") + db, "aliases:[a.b,cc]", "aliases:[sql]"},
		{web("depends_on: {db: {condition: service_healthy, required: false}}") + db, "condition:HEALTHY,optional:true"},
		{web("volumes_from: ['db:ro']") + db, "path:/data,readOnly:true"},
		{web("volumes: ['aa:/a/', 'bb:/b']") + "volumes: {aa: , bb: {name: all}}", "{name:shop.aa,path:/a},{name:all,"},
		{web("volumes: ['aa:/a']") + "volumes: {aa: {external: true}}", "externalVolumes:[aa]"},
		{web("volumes: ['aa:/a']") + "volumes: {aa: {driver_opts: {type: tmpfs, o: size=1m}}}", "tmpfs:size=1m"},
		{web("volumes: ['aa:/a']") + "volumes: {aa: {driver_opts: {o: bind, device: /b}}}", "{hostPath:/b,path:/a}"},
		{web("volumes: ['aa:/a']") + "volumes: {aa: {driver_opts: {o: $UNSET}}}", "[{name:shop.aa,path:/a}]"},
		{web("volumes: ['/etc/localtime:/etc/localtime', '/srv:/s']"), "localtime,readOnly:true}", "createHostPath:true"},
		{web("secrets: [s]") + "secrets: {s: {environment: OUTER}}", "secrets:[{path:/run/secrets/s,value:b3V0ZXI=}]"},
		{web("configs: [c]") + "configs: {c: {content: $OUTER}}", "secrets:[{path:/c,value:b3V0ZXI=}]"},
		{web("configs: [{source: c, uid: '7', mode: 0440}]") + "configs: {c: {content: a}}", "uid:7,mode:0440"},
		{web("x-muster: {alerts: false, alert_after: 1s}"), "alerts:false,alertAfter:1"},
		{web("x-muster: {backup_keep: '${N:-3}', before_backup: a b}"), "backupKeep:3,beforeBackup:[/bin/sh,-c,a b]"},
		{web("x-muster: {hosts: [a.example, {host: b.example, port: 1}]}"), "[{host:a.example},{host:b.example,port:1}]"},
		{web("build: .") + "  job: {image: web}\n-- Dockerfile --", "name:job,replicas:1,image:shop.web"},
		{web("") + "  db: {image: db, profiles: [a], privileged: true, env_file: none}", "keep:[db]"},
		{web("ports: [80]") + "-- compose.override.yaml --\n" + web("ports: !override [81]"), "ports:[{target:81,"},
		{"include: [a/c.yaml]\n-- a/.env --\nU=u\n-- a/c.yaml --\n" + web("user: $U\nvolumes: ['./d:/d']"), "user:u", "./a/d"},
		{web("extends: {file: a/c.yaml, service: web}") + "-- a/e --\nA=1\n-- a/c.yaml --\n" + web("env_file: e"), "{A:1}"},
		{"-- .env --\nCOMPOSE_FILE=a\nCOMPOSE_PROJECT_NAME=b\n-- a --\n" + web("user: $COMPOSE_PROJECT_NAME"), "user:b"},
		{"---\n" + web("") + "---\n" + web("user: u") + "---\n-- compose.override.yaml --\n# nothing", "user:u"},
	} {
		t.Run(c[1], func(t *testing.T) { contains(t, compact(accept(t, write(t, c[0])).Input()), c[1:]...) })
	}
}

const shortForms = `x-common: &common
  image: web
  environment: [A=1, "B=${B}"]
services:
  db: *common
  web:
    <<: *common
    command: |
      serve "a b"
    depends_on: [db]
    env_file: .env
    healthcheck: {test: check it}
    labels: [a=b]
    networks: [default]
    ports: ["127.0.0.1:81:80/udp"]
    secrets: [key]
    sysctls: [net.core.somaxconn=9]
    tmpfs: /run/a:size=1m
    ulimits: {nofile: 9}
    volumes: ["data:/data:ro", "./state/:/state"]
    mem_limit: 1g
volumes: {data: }
secrets: {key: {environment: B}}
`

const longForms = `services:
  db: {image: web, environment: {A: 1, B: "${B}"}}
  web:
    extends: db
    command: [serve, a b]
    depends_on: {db: {condition: service_started}}
    env_file: [{path: ./.env, required: true}]
    healthcheck: {test: [CMD-SHELL, check it], interval: 30s}
    labels: {a: b}
    ports: [{target: 80, published: "81", protocol: udp, host_ip: 127.0.0.1}]
    secrets: [{source: key, target: key}]
    sysctls: {net.core.somaxconn: 9}
    ulimits: {nofile: {soft: 9, hard: 9}}
    volumes:
      - {type: bind, source: state, target: /state}
      - {type: volume, source: data, target: /data, read_only: true}
      - {type: tmpfs, target: /run/a, tmpfs: {size: 1048576}}
    deploy: {resources: {limits: {memory: 1024M}}}
volumes: {data: {driver: local}}
secrets: {key: {environment: B}}
`

func TestTranslate_AllFormsGiveTheSameInput(t *testing.T) {
	const env = "B=é\nC='two\nlines'\n"
	dir := write(t, longForms+"-- .env --\n"+env)
	want := accept(t, dir).Input()
	for form, text := range texttest.Forms(shortForms) {
		check(t, os.WriteFile(dir+"/compose.yaml", []byte(text), 0o600))
		check(t, os.WriteFile(dir+"/.env", []byte(texttest.Forms(env)[form]), 0o600))
		if difference := cmp.Diff(want, accept(t, dir).Input()); difference != "" {
			t.Errorf("%s: %s", form, difference)
		}
	}
}

func TestTranslate_EnvFiles(t *testing.T) {
	p := accept(t, write(t, web("env_file: [a, {path: b, format: raw}, {path: c, required: false}]\n"+
		"environment: {OWN: $OUTER}")+`-- .env --
OUTER=loses
-- a --
# comment
export A = one # comment
B=two#three
C="a\n# $A" # comment
D='$A\n'
OWN=loses
OUTER
-- b --
RAW="$A" # stays
`))
	want := model.Map{
		"A": "one", "B": "two#three", "C": "a\n# one", "D": `$A\n`,
		"OWN": "outer", "OUTER": "outer", "RAW": `"$A" # stays`,
	}
	if difference := cmp.Diff(want, p.Services[0].App.Env); difference != "" {
		t.Error(difference)
	}
}

func TestTranslate_Build(t *testing.T) {
	dir := write(t, web("build: {context: a, dockerfile: D, target: t, args: [OUTER, UNSET], secrets: [s]}")+
		"secrets: {s: {environment: PLAIN}}\n-- a/D --")
	want := compose.Image{Reference: "web", Build: &compose.Build{
		Name:       "shop.web",
		Context:    dir + "/a",
		Dockerfile: dir + "/a/D",
		Args:       []string{"--build-arg=OUTER=outer", "--target=t", "--tag=web", "--secret=id=s,env=BUILD_SECRET_0"},
		Env:        []string{"BUILD_SECRET_0=hush4"},
	}}
	if difference := cmp.Diff(want, accept(t, dir).Services[0].Image); difference != "" {
		t.Error(difference)
	}
}

func TestTranslate_Binds(t *testing.T) {
	inVolume := func(source string) model.Bind {
		return model.Bind{Source: source, Kind: model.BindVolume, Volume: "old"}
	}
	for _, c := range []struct {
		mounts, want string
		former       []model.Bind
	}{
		{"./file:/a:ro, ./dir:/b:ro", "[{source:./dir,kind:FILES},{source:./file,kind:FILES}]", nil},
		{"./file:/a:ro, ./file:/b", "[{source:./file,kind:WRITABLE_FILE,volume:shop.bind-file}]", nil},
		{"./conf.d:/a:ro", "kind:VOLUME", nil},
		{"./dir:/a:ro, ./dir/db:/b", "{name:shop.bind-dir,path:/b,subpath:db", nil},
		{"./dir:/a:ro", "{name:old,path:/a,readOnly:true", []model.Bind{inVolume("./dir")}},
		{"./gone.db:/a", "{name:old,", []model.Bind{{Source: "./gone.db", Kind: model.BindWritableFile, Volume: "old"}}},
		{"./dir/db:/b", "{name:old,path:/b,subpath:db", []model.Bind{inVolume("./dir"), inVolume("./dir/db")}},
		{"./dir:/a, ./dir/db:/b", "{name:old,path:/b,noCopy", []model.Bind{inVolume("./dir/db")}},
	} {
		t.Run(c.mounts, func(t *testing.T) {
			dir := write(t, web("volumes: ["+c.mounts+"]")+"-- file --\n-- dir/file --")
			contains(t, compact(accept(t, dir, c.former...).Input()), c.want)
		})
	}
}
