package server_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/test/rowtest"
	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// several is a cluster whose servers run in this process, on loopback.
type several struct {
	t     *testing.T
	all   map[string]*member
	key   string
	trust auth.Trust
	api   *client.Client // it finds a server by itself
	edit  func(*server.Options)
}

type member struct {
	o      server.Options
	cancel context.CancelFunc // nil: it is stopped
	ended  chan error
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSeveral starts the server s1, and lets others join. One whose name begins with v only votes.
func newSeveral(t *testing.T, edit func(*server.Options), others ...string) *several {
	c := &several{t: t, all: map[string]*member{}, edit: edit}
	check(t, c.start(c.options("s1")))
	bundle, err := os.ReadFile(filepath.Join(c.dir("s1"), "ca", "ca.crt"))
	check(t, err)
	c.trust.Roots, err = auth.DecodeBundle(bundle)
	check(t, err)
	c.key = adminKey(t, c.dir("s1"))
	c.api = c.client("s1", c.key)
	for _, name := range others {
		c.join(name)
	}
	c.settle()
	return c
}

func (c *several) options(name string) server.Options {
	port, err := testport.Find()
	check(c.t, err)
	o := server.Options{
		DataDir: c.t.TempDir(), Listen: "127.0.0.1:" + port, TLS: true,
		Logger:  slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})).With("server", name),
		Several: server.SeveralOptions{Name: name, VoteOnly: strings.HasPrefix(name, "v")},
	}
	if c.edit != nil {
		c.edit(&o)
	}
	silence.Ignore(&o.UnhealthyAfter, &o.PruneAfter)
	return o
}

func (c *several) dir(name string) string { return c.all[name].o.DataDir }

func (c *several) client(name, key string) *client.Client {
	api, err := client.New(client.Options{
		URL: "https://" + c.all[name].o.Listen, Key: key, Trust: func() auth.Trust { return c.trust }, Tries: 20,
		Timeout: time.Minute,
	})
	check(c.t, err)
	c.t.Cleanup(func() { _ = api.Close() })
	return api
}

// invitation returns the value of --join-server.
func (c *several) invitation(forServer bool) string {
	token, err := c.api.CreateJoinToken(c.t.Context(), model.CreateJoinTokenInput{Server: forServer})
	check(c.t, err)
	return token.Text + "@" + strings.TrimSuffix(strings.TrimPrefix(c.api.URL(), "https://"), "/graphql")
}

func (c *several) join(name string) {
	c.t.Helper()
	o := c.options(name)
	o.Several.Join = c.invitation(true)
	check(c.t, c.start(o))
}

func (c *several) start(o server.Options) error {
	s, err := server.Open(c.t.Context(), o)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{o, cancel, make(chan error, 1)}
	c.all[o.Several.Name] = m
	go func() {
		err := s.Run(ctx)
		if closing := s.Close(); closing != nil {
			c.t.Error(closing)
		}
		m.ended <- err
	}()
	c.t.Cleanup(func() { m.stop(c.t) })
	<-s.Serving()
	return nil
}

func (c *several) restart(name string) { c.t.Helper(); check(c.t, c.start(c.all[name].o)) }

func (c *several) stop(name string) { c.all[name].stop(c.t) }

func (m *member) stop(t *testing.T) {
	if m.cancel != nil {
		m.cancel()
		if err := m.end(t); err != nil {
			t.Errorf("%s stops with %v", m.o.Several.Name, err)
		}
	}
}

// end waits until the server has ended.
func (m *member) end(t *testing.T) (err error) {
	t.Helper()
	select {
	case err = <-m.ended:
	case <-time.After(time.Minute):
		t.Errorf("%s does not end", m.o.Several.Name)
	}
	m.cancel()
	m.cancel = nil
	return err
}

func (c *several) list() []*model.Server {
	all, _ := c.api.Servers(c.t.Context()) // empty while there is no leader
	return all
}

// settle waits until the servers that run are current, and vote if they should. It returns the leader.
func (c *several) settle() (leader string) {
	c.t.Helper()
	eventually(c.t, "the servers are current", func() bool {
		all := c.list()
		return len(all) > 0 && !slices.ContainsFunc(all, func(s *model.Server) bool {
			if s.Role == model.ServerLeader {
				leader = s.Name
			}
			return c.all[s.Name].cancel != nil &&
				(s.Status != model.ServerCurrent || s.Votes != (len(all) > 2 || s.Role == model.ServerLeader))
		})
	})
	return leader
}

// follower returns a server that runs, has data and does not lead.
func (c *several) follower() string {
	leader := c.settle()
	for _, s := range c.list() {
		runs := c.all[s.Name].cancel != nil // a server is still listed as current just after its stop
		if runs && s.Name != leader && s.Role != model.ServerVoteOnly && s.Status == model.ServerCurrent {
			return s.Name
		}
	}
	c.t.Fatal("there is no follower")
	return ""
}

// risks waits until the condition of the servers has a text. Without one, it waits until there is no such condition.
func (c *several) risks(text string) {
	c.t.Helper()
	eventually(c.t, "the risks are: "+text, func() bool {
		h, err := c.api.ClusterHealth(c.t.Context())
		if err != nil {
			return false
		}
		k := slices.IndexFunc(h.Conditions, func(c client.Condition) bool { return c.Name == model.ServersAtRisk })
		return k < 0 && text == "" || k >= 0 && text != "" && strings.Contains(h.Conditions[k].Reason, text)
	})
}

// isNotReady waits until /readyz of a server has a reason.
func (c *several) isNotReady(name, reason string) {
	c.t.Helper()
	probe := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	eventually(c.t, name+" is not ready: "+reason, func() bool {
		response, err := probe.Get("http://" + c.all[name].o.Listen + "/readyz")
		check(c.t, err)
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return strings.Contains(string(body), reason)
	})
}

// write registers entries of a service.
func (c *several) write(service string, n int) {
	c.t.Helper()
	for k := range n {
		_, err := c.api.Register(c.t.Context(), model.RegisterInput{
			Cluster: "prod", Protocol: "http", Service: service, Address: fmt.Sprint("192.0.2.", k+1),
		})
		check(c.t, err)
	}
}

func (c *several) has(service string, n int) {
	c.t.Helper()
	found, err := c.api.Registrations(c.t.Context(), model.RegistrationFilter{Service: service}, false)
	if check(c.t, err); len(found.Entries) != n {
		c.t.Errorf("%s has %d entries, want %d", service, len(found.Entries), n)
	}
}

func (c *several) equalRows(names ...string) {
	c.t.Helper()
	for _, name := range names[1:] {
		eventually(c.t, name+" has the rows of "+names[0], func() bool {
			return cmp.Equal(rowtest.Tables(c.t, c.dir(names[0])), rowtest.Tables(c.t, c.dir(name)))
		})
	}
}

func says(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%v does not say %q", err, part)
		}
	}
}
