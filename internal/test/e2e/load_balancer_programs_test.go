package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func (s *balancedSite) writeFile(name, text string) (path string) {
	path = filepath.Join(s.dir, name)
	check(s.t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(s.t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// copyExample writes an example to a file with a name. changes has pairs of a text that it must have, and a new one.
func (s *balancedSite) copyExample(example, name string, changes ...string) (path string) {
	text, err := os.ReadFile("../../../examples/" + example)
	check(s.t, err)
	for change := range slices.Chunk(changes, 2) {
		says(s.t, string(text), change[0])
	}
	return s.writeFile(name, strings.NewReplacer(changes...).Replace(string(text)))
}

// render writes a file, and has it follow the feed from then on.
func (s *balancedSite) render(template, output string, flags ...string) {
	args := []string{"render", "-t", template, "-o", output, "--allow-empty"}
	s.muster(args...)
	s.background(exec.Command("muster", slices.Concat(args, flags, []string{"--watch"})...))
}

// startNginx runs nginx in a directory with a name, with the contents of its block http.
func (s *balancedSite) startNginx(name, contents string) {
	const configuration = `daemon off; error_log stderr crit; pid %[1]s/nginx.pid; events {}
http {
	access_log off; client_body_temp_path %[1]s/t1; proxy_temp_path %[1]s/t2; fastcgi_temp_path %[1]s/t3;
	uwsgi_temp_path %[1]s/t4; scgi_temp_path %[1]s/t5;
	%[2]s
}`
	path := s.writeFile(name+"/nginx.conf", fmt.Sprintf(configuration, filepath.Join(s.dir, name), contents))
	s.background(exec.Command("nginx", "-c", path))
}

func (s *balancedSite) startRenderedBalancers() {
	const templates = "../../../examples/templates/"
	s.balancers["nginx with a template"] = "127.0.0.1:8081"
	upstreams, nginx := s.dir+"/upstreams.conf", s.dir+"/rendered/nginx.conf"
	s.render(templates+"nginx.tmpl", upstreams, "--reload", "nginx -s reload -c "+nginx)
	s.startNginx("rendered", "include "+upstreams+"; server { listen 127.0.0.1:8081; location / { proxy_pass http://web; } }")

	s.balancers["HAProxy with a template"] = "127.0.0.1:8082"
	template := s.copyExample("templates/haproxy.tmpl", "haproxy.tmpl", ":8080", ":8082", "maxconn 10000", "maxconn 100")
	output, pidFile := s.dir+"/rendered.cfg", s.dir+"/haproxy.pid"
	s.render(template, output, "--check", "haproxy -c -f {}", "--reload", "kill -USR2 $(cat "+pidFile+")")
	s.background(exec.Command("haproxy", "-W", "-q", "-f", output, "-p", pidFile))

	s.balancers["Traefik"] = "127.0.0.1:8083"
	routers := s.dir + "/muster.yml"
	s.render(templates+"traefik.tmpl", routers)
	program, err := exec.LookPath("traefik")
	if err != nil {
		program = filepath.Join(buildCache, "muster-build", "traefik", "bin", "traefik")
	}
	traefik := exec.Command(program, "--providers.file.filename="+routers, "--entrypoints.web.address=127.0.0.1:8083",
		"--global.checknewversion=false", "--global.sendanonymoususage=false")
	traefik.Stdout = s.t.Output()
	s.background(traefik)
}

func (s *balancedSite) startResolvingBalancers() {
	const listed, actual = "10.0.0.", "10.9.1." // the addresses of the servers
	s.balancers["HAProxy with DNS"] = "127.0.0.1:8084"
	haproxy := s.copyExample("dns/haproxy.cfg", "dns.cfg", listed, actual, ":8080", ":8084", "maxconn 10000", "maxconn 100")
	s.background(exec.Command("haproxy", "-q", "-f", haproxy))

	s.balancers["nginx with dnsmasq"] = "127.0.0.1:8080"
	s.background(exec.Command("dnsmasq", "--conf-file="+s.copyExample("dns/dnsmasq.conf", "dnsmasq.conf", listed, actual),
		"--no-daemon", "--no-resolv", "--listen-address=127.0.0.1", "--bind-interfaces"))

	s.balancers["nginx with unbound"] = "127.0.0.1:8085"
	const unbound = `server:
	interface: 127.0.0.2
	username: ""
	chroot: ""
	pidfile: ""
	use-syslog: no
include: `
	zone := s.copyExample("dns/unbound.conf", "zone.conf", listed, actual)
	s.background(exec.Command("unbound", "-d", "-c", s.writeFile("unbound.conf", unbound+zone)))

	s.copyExample("dns/nginx.conf", "sites/dnsmasq")
	s.copyExample("dns/nginx.conf", "sites/unbound", ":8080", ":8085", "resolver 127.0.0.1", "resolver 127.0.0.2")
	s.startNginx("resolving", "include "+s.dir+"/sites/*;")
}

func (s *balancedSite) startPrometheus() {
	path := s.copyExample("prometheus/prometheus.yml", "prometheus.yml",
		"scrape_configs:", "global: {scrape_interval: 2s}\nscrape_configs:",
		"muster.example.com", "10.9.1.1",
		"/etc/prometheus/muster.key", os.Getenv("MUSTER_KEY_FILE"),
		"/etc/prometheus/muster-ca.crt", os.Getenv("MUSTER_CA"))
	s.background(exec.Command("prometheus", "--config.file="+path, "--storage.tsdb.path="+s.dir+"/tsdb",
		"--web.listen-address=127.0.0.1:9090", "--log.level=warn"))
	until(s.t, "Prometheus scrapes all targets", func() bool { return len(s.queryInstances("up == 1")) == 4 })
}

// queryInstances returns the label instance of each series that Prometheus finds for a query, sorted.
func (s *balancedSite) queryInstances(query string) (instances []string) {
	var answer struct {
		Data struct {
			Result []struct{ Metric struct{ Instance string } }
		}
	}
	_, body := fetchOnce("http://127.0.0.1:9090/api/v1/query?query=" + url.QueryEscape(query))
	_ = json.Unmarshal([]byte(body), &answer) // it finds nothing while it starts
	for _, series := range answer.Data.Result {
		instances = append(instances, strings.TrimSuffix(series.Metric.Instance, ":8000"))
	}
	slices.Sort(instances)
	return instances
}
