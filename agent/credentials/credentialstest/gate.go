// Package credentialstest has a server on loopback at which the nodes of tests can join.
package credentialstest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// ClusterUID is the cluster of all authorities from NewCA.
const ClusterUID = "0123456789abcdef"

// Gate is a server that lets nodes in, by TLS.
type Gate struct {
	t     *testing.T
	CA    *auth.CA
	At    netip.AddrPort
	Token auth.JoinToken
	Dir   string // of the agent: its key has to be there before it asks

	mu     sync.Mutex
	Clock  func() time.Time // what its answers say
	Answer func(n int, csr string) (status int, body string)
	Asked  []string // the requests, by certificate request
	Others []string // the tokens on other routes
}

// NewCA returns an authority that was created at a time.
func NewCA(t *testing.T, now time.Time) *auth.CA {
	t.Helper()
	ca, err := auth.NewCA(ClusterUID, now)
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// Issue returns a certificate with a new key.
func Issue(t *testing.T, ca *auth.CA, who auth.Identity, now time.Time) tls.Certificate {
	t.Helper()
	key, err := auth.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := ca.Issue(auth.Wish{Public: key.Public(), Identity: who}, now)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: append([][]byte{leaf.Raw}, ca.Chain()...), PrivateKey: key, Leaf: leaf}
}

// NewGate serves with a certificate that was issued then.
func NewGate(t *testing.T, then time.Time) *Gate {
	t.Helper()
	g := &Gate{t: t, CA: NewCA(t, then), Dir: t.TempDir(), Clock: time.Now}
	g.Token = auth.JoinToken{ID: "t-1", Secret: auth.NewSecret(), Pin: g.CA.Pin()}
	g.Answer = func(_ int, csr string) (int, string) { return 200, g.Admit(csr, "n-1") }
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g.At = netip.MustParseAddrPort(listener.Addr().String())
	server := httptest.NewUnstartedServer(g)
	server.Listener = listener
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{Issue(t, g.CA, auth.ServerIdentity(ClusterUID), then)}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return g
}

// Admit is the answer that lets a node in.
func (g *Gate) Admit(csr string, uid model.NodeUID) string {
	public, err := auth.ParseRequest(csr)
	if err != nil {
		g.t.Error(err)
		return ""
	}
	leaf, err := g.CA.Issue(auth.Wish{Public: public, Identity: auth.NodeIdentity(ClusterUID, uid)}, time.Now())
	if err != nil {
		g.t.Error(err)
		return ""
	}
	body, err := json.Marshal(map[string]any{"data": map[string]any{"joinNode": map[string]any{
		"nodeUid": uid, "key": auth.Key{ID: "k-7", Secret: auth.NewSecret()}.Text(), "revision": 3,
		"certificate": string(auth.EncodeBundle([]*x509.Certificate{leaf})),
		"ca":          string(auth.EncodeBundle(g.CA.Roots())),
	}}})
	if err != nil {
		g.t.Error(err)
	}
	return string(body)
}

// ServeHTTP records a request, and fails the test if the node has sent a wrong one.
func (g *Gate) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	w.Header().Set("Date", g.Clock().UTC().Format(http.TimeFormat))
	if r.URL.Path != "/graphql" {
		g.Others = append(g.Others, r.Header.Get("Authorization"))
		return
	}
	if got := r.Header.Get("Authorization"); got != "Bearer "+g.Token.Text() {
		g.t.Errorf("the token came as %q", got)
	}
	if _, err := os.Stat(filepath.Join(g.Dir, "node.key")); err != nil {
		g.t.Errorf("it asks before its key is on disk: %v", err)
	}
	var request struct {
		Variables struct{ Input model.JoinNodeInput }
	}
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		g.t.Error(err)
	}
	in := request.Variables.Input
	if in.NodeID != "node-a" {
		g.t.Errorf("it joins as %q", in.NodeID)
	}
	g.Asked = append(g.Asked, in.CSR)
	status, body := g.Answer(len(g.Asked), in.CSR)
	if status == 0 {
		panic(http.ErrAbortHandler) // the answer gets lost
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

// Options returns the options with which node-a joins this server.
func (g *Gate) Options() credentials.JoinOptions {
	return credentials.JoinOptions{
		StateDir: g.Dir, ID: "node-a",
		Join: auth.Join{Token: g.Token, Host: g.At.Addr().String(), Port: int(g.At.Port())},
	}
}

// Join lets node-a join with the present token.
func (g *Gate) Join() (*credentials.Credentials, error) {
	return credentials.Join(g.t.Context(), g.Options())
}

// Requests returns how often a node has asked to join.
func (g *Gate) Requests() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.Asked)
}
