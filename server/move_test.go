package server_test

import (
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// moving is a server that is stopped and started at another address, and a node that has joined it.
type moving struct {
	t    *testing.T
	dir  string
	node *credentials.Credentials
	of   string // the node's state directory
}

// listen runs the server, calls do, and stops it.
func (m *moving) listen(tls bool, do func(s *server.Server)) {
	m.t.Helper()
	s, err := server.Open(m.t.Context(), server.Options{DataDir: m.dir, Listen: "127.0.0.1:0", TLS: tls, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		m.t.Fatal(err)
	}
	stop := run(m.t, s)
	<-s.Serving()
	do(s)
	if err := errors.Join(stop(), s.Close()); err != nil {
		m.t.Error(err)
	}
}

// join has the node join by plain HTTP.
func (m *moving) join(s *server.Server) {
	m.t.Helper()
	key, err := os.ReadFile(server.AdminKeyFile(m.dir))
	if err != nil {
		m.t.Fatal(err)
	}
	admin, err := client.New(client.Options{URL: s.URL(), Key: strings.TrimSpace(string(key))})
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() { _ = admin.Close() }()
	made, err := admin.CreateJoinToken(m.t.Context(), model.CreateJoinTokenInput{})
	if err != nil {
		m.t.Fatal(err)
	}
	join, err := auth.ParseJoin(made.Text + "@" + s.Addr().String())
	if err != nil {
		m.t.Fatal(err)
	}
	if m.node, err = credentials.Join(m.t.Context(), credentials.JoinOptions{StateDir: m.of, ID: "node-a", Join: join}); err != nil {
		m.t.Fatal(err)
	}
}

// follow starts the node's agent, which must find the server's new address and be authenticated, also after a restart.
func (m *moving) follow(s *server.Server, secure bool) {
	m.t.Helper()
	trust := auth.Trust{}
	if secure {
		text, err := os.ReadFile(s.CAFile())
		if err != nil {
			m.t.Fatal(err)
		}
		if trust.Roots, err = auth.DecodeBundle(text); err != nil {
			m.t.Fatal(err)
		}
	}
	if err := m.node.MoveTo(m.t.Context(), s.URL(), trust); err != nil {
		m.t.Fatal(err)
	}
	again, err := credentials.Open(m.of)
	if err != nil || again.Server() != s.URL() || again.Secure() != secure || again.UID() != m.node.UID() {
		m.t.Fatalf("after a restart the node has %+v, %v", again, err)
	}
	o := client.Options{URL: again.Server(), Key: again.Key()}
	if secure {
		o.Trust = again.Trust
	}
	api, err := client.New(o)
	if err != nil {
		m.t.Fatal(err)
	}
	defer func() { _ = api.Close() }()
	uid := again.UID()
	_, err = api.Heartbeat(m.t.Context(), model.HeartbeatInput{UID: uid, Incarnation: 1})
	if model.CodeOf(err) != model.UnknownNode { // its key is good, and it has not registered
		m.t.Errorf("the server answers the node: %v", err)
	}
}

// A node that joined over loopback gets a certificate once its server has TLS, and does without when it has none again.
func TestMove_ToTLSAndBack(t *testing.T) {
	t.Parallel()
	m := &moving{t: t, dir: t.TempDir(), of: t.TempDir()}
	m.listen(false, m.join)
	m.listen(true, func(s *server.Server) { m.follow(s, true) })
	m.listen(false, func(s *server.Server) { m.follow(s, false) })
	if err := m.node.MoveTo(t.Context(), "http://127.0.0.1:1", auth.Trust{}); model.CodeOf(err) != model.Unavailable || m.node.Server() == "http://127.0.0.1:1" {
		t.Errorf("it went where nobody answers: %v", err)
	}
}
