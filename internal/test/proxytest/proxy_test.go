package proxytest_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/testport"
)

func proxies() []string { return []string{"nginx", "Caddy", "Traefik", "HAProxy"} }

// These settings surround the documented ones. They keep a proxy in its directory and away from the network.
const (
	nginxMain = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path body; proxy_temp_path proxy;
    fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
    include muster.conf;
}
`
	caddyGlobal   = "{\nadmin off\nauto_https off\nocsp_stapling off\nservers {\nprotocols h1 h2\n}\n}\n"
	traefikGlobal = "global: {checkNewVersion: false, sendAnonymousUsage: false}\n"
)

// documented returns the code blocks of a section of the page.
func documented(t *testing.T, section string) (blocks []string) {
	t.Helper()
	_, text, _ := strings.Cut(read(t, "../../../docs/reference/http.md"), "\n### "+section+"\n")
	text, _, _ = strings.Cut(text, "\n### ")
	for _, match := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("the page has no configuration for %s", section)
	}
	return blocks
}

// behind starts a proxy that serves the cluster below path, and returns a user of it. edits are pairs of a text in the
// documented configuration and its replacement.
func (c *cluster) behind(t *testing.T, proxy, path string, edits ...string) *user {
	t.Helper()
	dir, listen := t.TempDir(), testport.Address(t)
	public := strings.Replace(listen, "127.0.0.1", "localhost", 1)
	local := strings.NewReplacer(
		"ops.example:8443 {", public+" {\nbind 127.0.0.1", ":8443", listen, "8443", listen, "ops.example", "localhost",
		"127.0.0.1:9000", c.server.Addr().String(), "/muster/", path+"/", "/etc/ssl", dir, "/etc/traefik", dir,
	)
	blocks := documented(t, proxy)
	for i := 0; i < len(edits); i += 2 {
		contains(t, blocks[0], edits[i])
		blocks[0] = strings.ReplaceAll(blocks[0], edits[i], edits[i+1])
	}
	for i := range blocks {
		blocks[i] = local.Replace(blocks[i])
	}
	u := &user{t: t, url: "https://" + public + path, http: certify(t, dir)}
	u.env = map[string]string{
		"MUSTER_SERVER":   u.url,
		"MUSTER_KEY":      c.key,
		"MUSTER_CA":       filepath.Join(dir, "ops.crt"),
		"MUSTER_TIMEOUT":  patience.String(),
		"MUSTER_RUN_DIR":  dir,
		"XDG_CONFIG_HOME": dir,
	}
	start(t, dir, configure(t, proxy, dir, blocks))
	eventually(t, proxy+" serves", func() bool {
		response, err := u.http.Get(u.url + "/healthz")
		return err == nil && response.Body.Close() == nil && (response.StatusCode == http.StatusOK || len(edits) > 0)
	})
	return u
}

// configure writes the files of a proxy and returns its command line.
func configure(t *testing.T, proxy, dir string, blocks []string) []string {
	switch proxy {
	case "nginx":
		write(t, dir, "muster.conf", blocks[0])
		return []string{"nginx", "-e", "stderr", "-p", dir, "-c", write(t, dir, "nginx.conf", nginxMain)}
	case "Caddy":
		file := write(t, dir, "Caddyfile", caddyGlobal+blocks[0])
		return []string{"caddy", "run", "--adapter", "caddyfile", "--config", file}
	case "Traefik":
		write(t, dir, "routes.yml", blocks[1])
		return []string{"traefik", "--configFile", write(t, dir, "traefik.yml", traefikGlobal+blocks[0])}
	}
	return []string{"haproxy", "-db", "-n", "200", "-f", write(t, dir, "haproxy.cfg", blocks[0])}
}

// program finds a proxy in PATH, or where Debian and the set-up install it.
func program(t *testing.T, name string) string {
	t.Helper()
	cache, _ := os.UserCacheDir()
	for _, place := range []string{"", "/usr/sbin", filepath.Join(cache, "muster-build", name, "bin")} {
		if path, err := exec.LookPath(filepath.Join(place, name)); err == nil {
			return path
		}
	}
	t.Fatalf("%s is not installed: run internal/build/setup.sh full", name)
	return ""
}

// start runs a proxy until the test ends.
func start(t *testing.T, dir string, argv []string) {
	t.Helper()
	var log output
	cmd := exec.CommandContext(t.Context(), program(t, argv[0]), argv[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, []string{"HOME=" + dir}, &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Logf("%s:\n%s", argv[0], &log)
		}
	})
}

// certify writes a certificate for localhost, and returns a client that trusts it and follows no redirects.
func certify(t *testing.T, dir string) *http.Client {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{
		DNSNames:              []string{"localhost"},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "localhost"
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	der, err = x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	private := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	write(t, dir, "ops.crt", string(certificate))
	write(t, dir, "ops.key", private)
	write(t, dir, "ops.pem", string(certificate)+private)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	return &http.Client{
		Timeout:       patience,
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
