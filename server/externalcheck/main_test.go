package externalcheck_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/externalcheck"
)

const day = 24 * time.Hour

// authority is trusted through SSL_CERT_FILE, which a process reads only once.
var authority = issue(nil, &x509.Certificate{Subject: pkix.Name{CommonName: "root"}, IsCA: true}, -day, 400*day)

func TestMain(m *testing.M) {
	dir := must(os.MkdirTemp("", "externalcheck"))
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "ca.pem")
	must(0, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Leaf.Raw}), 0o600))
	must(0, os.Setenv("SSL_CERT_FILE", file))
	m.Run()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// issue signs a certificate that is valid between two times from now. Without a parent, it signs itself.
func issue(parent *tls.Certificate, template *x509.Certificate, from, until time.Duration) *tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template.NotBefore, template.NotAfter = time.Now().Add(from), time.Now().Add(until)
	template.BasicConstraintsValid = true
	if parent == nil {
		parent = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	signed := must(x509.CreateCertificate(rand.Reader, template, parent.Leaf, key.Public(), parent.PrivateKey))
	return &tls.Certificate{Certificate: [][]byte{signed}, PrivateKey: key, Leaf: must(x509.ParseCertificate(signed))}
}

func forLoopback() *x509.Certificate {
	return &x509.Certificate{
		Subject:     pkix.Name{CommonName: "loopback"},
		DNSNames:    []string{"localhost", "shop.localhost", "shop.example"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
}

func listen(t *testing.T, host string) net.Listener {
	listener := must(net.Listen("tcp", net.JoinHostPort(host, "0")))
	t.Cleanup(func() { _ = listener.Close() })
	return listener
}

// serve returns the address of a web server, which speaks HTTPS if it has a certificate.
func serve(t *testing.T, host string, certificate *tls.Certificate, handler http.Handler) string {
	listener := listen(t, host)
	server := &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)}
	t.Cleanup(func() { _ = server.Close() })
	if certificate == nil {
		go func() { _ = server.Serve(listener) }()
	} else {
		server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{*certificate}}
		go func() { _ = server.ServeTLS(listener, "", "") }()
	}
	return listener.Addr().String()
}

// serveBytes returns the address of a server that answers anything with the same bytes, and closes.
func serveBytes(t *testing.T, answer string) string {
	listener := listen(t, "127.0.0.1")
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 8<<10))
			_, _ = io.WriteString(conn, answer)
			_ = conn.Close()
		}
	}()
	return listener.Addr().String()
}

// onlyLoopback permits the listeners of the tests.
func onlyLoopback(_ context.Context, address netip.Addr) error {
	if !address.IsLoopback() {
		return os.ErrPermission
	}
	return nil
}

// site describes an unpublished service that was registered long ago.
func site(endpoint string, check model.Check) model.ExternalChecks {
	host, port, _ := net.SplitHostPort(endpoint)
	check.Name, check.Interval = "c", time.Hour
	if check.Timeout == 0 {
		check.Timeout = time.Minute
	}
	return model.ExternalChecks{
		Service: &model.Service{
			External: &model.External{Address: host},
			ServiceSettings: model.ServiceSettings{
				Port:   must(net.LookupPort("tcp", port)),
				Checks: []model.Check{check.WithDefaults()},
			},
			CreatedAt: time.Now().Add(-day),
		},
		Permit:         onlyLoopback,
		PermitRedirect: onlyLoopback,
		LargeBodies:    make(chan struct{}, 1),
	}
}

func published(checks model.ExternalChecks) model.ExternalChecks {
	checks.Service = checks.Service.Clone()
	checks.Service.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "main", Protocol: "http"}}
	return checks
}

// runWith returns the result of the first run, and whether it got no answer.
func runWith(
	newChecker func(model.ExternalChecks) model.ExternalChecker, checks model.ExternalChecks,
) (model.CheckResult, bool) {
	ctx, cancel := context.WithCancel(context.Background())
	checks.Noted = sync.OnceFunc(cancel)
	checker := newChecker(checks)
	_ = checker.Run(ctx)
	return checker.Results()[0], checker.IsSilent("c")
}

func run(checks model.ExternalChecks) model.CheckResult {
	result, _ := runWith(externalcheck.New, checks)
	return result
}

// wantResult compares the status, followed by the cause, and looks for parts of the output or the warning.
func wantResult(t *testing.T, result model.CheckResult, want string, parts ...string) {
	t.Helper()
	if got := strings.TrimSpace(string(result.Status) + " " + string(result.Cause)); got != want {
		t.Errorf("got %s with %q, want %s", got, result.Output, want)
	}
	for _, part := range parts {
		if text := result.Output + "\n" + result.Warning; !strings.Contains(text, part) {
			t.Errorf("got %q, want %q in it", text, part)
		}
	}
}
