package traefiktest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/internal/proxy"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/store"
)

// ready is a host that both proxies get together with the others, or after them.
const ready = "ready.internal"

type object = map[string]any

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Each page and redirect that muster gives a stranger must equal that of Traefik.
func TestTraefik_IsNeverStricter(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(serveApp))
	defer app.Close()
	at := netip.MustParseAddrPort(app.Listener.Addr().String())
	for name, s := range setups() {
		t.Run(name, func(t *testing.T) {
			s.web = strings.ReplaceAll(s.web, "PORT", fmt.Sprint(at.Port()))
			traefik, ingress := startTraefik(t, s, at), startIngress(t, s, at)
			var open []string
			isStrict := false
			for probe := range strings.FieldsSeq(probes) {
				want, got := visit(traefik, "shop.internal", probe), visit(ingress, "shop.internal", probe)
				if got != want && !strings.HasPrefix(got, "4") {
					t.Errorf("%s: muster answers %s, Traefik %s", probe, got, want)
				}
				if strings.HasPrefix(got, "200") {
					open = append(open, probe)
				}
				isStrict = isStrict || !strings.HasPrefix(want, "200")
			}
			if got := strings.Join(open, " "); got != s.open || isStrict == (got == probes) {
				t.Errorf("muster serves %q, want %q; Traefik refuses some: %t", got, s.open, isStrict)
			}
		})
	}
}

func serveApp(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/refuse":
		w.WriteHeader(http.StatusUnauthorized)
	case "/admit":
		for _, name := range []string{"Method", "Proto", "Host", "Uri", "For"} {
			w.Header().Add("Remote-User", r.Header.Get("X-Forwarded-"+name))
		}
	default:
		w.Header().Set("Server", "app")
		fmt.Fprint(w, r.RequestURI, r.Header["Remote-User"])
	}
}

func visit(address, host, path string) string {
	r := must(http.NewRequest(http.MethodGet, "http://"+address+path, nil))
	r.Host = host
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Sprint(answer.StatusCode, " ", answer.Header.Get("Location"))
	}
	answer.Header.Del("Date")
	answer.Header.Del("Vary")
	return fmt.Sprintf("200 %s %v", must(io.ReadAll(answer.Body)), answer.Header)
}

// settings returns the flags or the variables of Traefik.
func (s setup) settings(own string) (flags, variables []string) {
	flags, variables = []string{}, []string{}
	for _, flag := range append(strings.Fields(own), expand(s.flags)...) {
		if name, value, _ := strings.Cut(flag, "="); s.inVariables {
			variables = append(variables, "TRAEFIK_"+strings.ToUpper(strings.ReplaceAll(name, ".", "_"))+"="+value)
		} else {
			flags = append(flags, "--"+flag)
		}
	}
	return flags, variables
}

// mockDocker answers the calls with which Traefik lists containers. All have the address of the app.
func mockDocker(s setup, app netip.AddrPort) http.HandlerFunc {
	containers := map[string]string{
		"web": s.web, "other": s.other, "traefik": s.traefik,
		"ready": "ON;zone=public;R.ready.entrypoints=ready;R.ready.rule=Host(`" + ready + "`)",
	}
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.44")
		w.Header().Set("Content-Type", "application/json")
		var answer any = object{"ApiVersion": "1.44"}
		switch parent := path.Base(path.Dir(r.URL.Path)); {
		case path.Base(r.URL.Path) == "events":
			<-r.Context().Done()
		case parent == "containers":
			answer = []object{{"Id": "web"}, {"Id": "other"}, {"Id": "traefik"}, {"Id": "ready"}}
		case path.Base(r.URL.Path) == "json":
			labels := object{}
			for _, label := range expand(containers[parent]) {
				name, value, _ := strings.Cut(label, "=")
				labels[name] = value
			}
			answer = object{
				"Id": parent, "Name": "/" + parent, "Config": object{"Labels": labels},
				"State": object{"Running": true, "Status": "running"}, "HostConfig": object{"NetworkMode": "bridge"},
				"NetworkSettings": object{
					"Ports":    object{fmt.Sprint(app.Port(), "/tcp"): nil},
					"Networks": object{"bridge": object{"IPAddress": app.Addr()}},
				},
			}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}
}

// startTraefik returns the address of the entry point web.
func startTraefik(t *testing.T, s setup, app netip.AddrPort) string {
	docker := httptest.NewServer(mockDocker(s, app))
	t.Cleanup(docker.Close)
	program, err := exec.LookPath("traefik")
	if err != nil {
		program = filepath.Join(must(os.UserCacheDir()), "muster-build", "traefik", "bin", "traefik")
	}
	web, control := testport.Address(t), testport.Address(t)
	flags, variables := s.settings(fmt.Sprintf("global.checknewversion=false global.sendanonymoususage=false "+
		"providers.providersthrottleduration=1ms providers.docker.endpoint=tcp://%s entrypoints.web.address=%s "+
		"entrypoints.lan.address=%s entrypoints.ready.address=%s", docker.Listener.Addr(), web, testport.Address(t), control))
	cmd := exec.CommandContext(t.Context(), program, flags...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(variables, "HOME="+cmd.Dir)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: run internal/build/setup.sh all", err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	for end := time.Now().Add(time.Minute); !strings.HasPrefix(visit(control, ready, "/"), "200"); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("Traefik has not read the labels")
		}
	}
	return web
}

// translate returns the project, whose override removes Traefik. The name localhost leads to an app for both proxies.
func translate(t *testing.T, s setup) *compose.Project {
	flags, variables := s.settings("providers.docker=true entrypoints.web.address=:80 entrypoints.lan.address=:8000")
	file := must(json.Marshal(object{"services": object{
		"web":     object{"image": "app", "labels": expand(s.web)},
		"other":   object{"image": "app", "labels": expand(s.other), "container_name": "localhost"},
		"traefik": object{"image": "traefik:v3", "labels": expand(s.traefik), "command": flags, "environment": variables},
		"zz":      object{"image": "app", "x-muster": object{"hosts": ready}},
	}}))
	p := compose.Translate(composefile.Load(t.Context(), composefile.Source{Name: "shop", Files: []composefile.File{
		{Name: "compose.yaml", Content: []byte(strings.ReplaceAll(string(file), "$", "$$"))},
		{Name: "compose.override.yaml", Content: []byte("services: {traefik: !reset null}")},
	}}), compose.Options{})
	if t.Log(p.Files.Findings()); p.Files.Refusals() > 0 {
		t.FailNow()
	}
	return p
}

type noAgent struct{ base.Agents }

func (noAgent) Nudge(context.Context, state.Nudge) error { return nil }

// startIngress deploys the hosts of the project for plain HTTP, and returns the address of a proxy with their routes.
func startIngress(t *testing.T, s setup, app netip.AddrPort) string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	st := must(store.Open(ctx, store.Options{Dir: t.TempDir()}))
	deps := registry.Deps{Store: st, History: st, Hub: watch.New(st, watch.Options{}), Logger: slog.New(slog.DiscardHandler)}
	deps.Agents = noAgent{}
	r := must(registry.Open(ctx, deps, registry.Options{}))
	ingress, listener := proxy.New(nil), must(net.Listen("tcp", "127.0.0.1:0"))
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(ctx) })
	running.Go(func() { ingress.Serve(listener, false) })
	t.Cleanup(func() {
		cancel()
		ingress.Shutdown(ctx)
		running.Wait()
		_ = st.Close()
	})
	node := must(r.NodeSync.RegisterNode(ctx, model.RegisterNodeInput{
		ID: "n1", Hostname: "n1", Addr: app.Addr().String(), Port: int(app.Port()), Role: model.Compute,
		CPUCount: 64, MemoryMB: 64 << 10, Incarnation: 1, Images: []string{"minimal"},
		Features: append(model.Features(), model.IngressFeature(80, 443)),
	})).Node
	for _, service := range translate(t, s).Services {
		in := model.DeployAppInput{Name: service.Name, Hosts: service.App.Hosts}
		in.Command, in.Port = []string{"serve"}, new(int(app.Port()))
		for k := range in.Hosts {
			in.Hosts[k].AllowHTTP = new(true)
		}
		id := string(must(r.Apps.DeployApp(ctx, in)).App.ID)
		ingress.ApplyDirectory(&directory.Update{Members: []*directory.Member{
			{ID: id, App: id, Number: 1, Address: app.Addr(), Port: *in.Port, State: directory.Published},
		}})
	}
	err := r.Hosts.ServeNode(ctx, node.UID, 1, func(part *model.DirectoryPart) error {
		ingress.ApplyRoutes(must(routing.Decode(part.Data)))
		if strings.Contains(string(part.Data), ready) {
			return io.EOF
		}
		return nil
	})
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return listener.Addr().String()
}
