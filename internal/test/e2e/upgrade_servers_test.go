package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/registry/auth"
)

// addServers makes the upgraded server the first of three, and kills it. The agents go on with the others.
func (u *upgrade) addServers() {
	t, ctx := u.t, u.t.Context()
	u.phase.Store("while servers joined")
	token, err := u.api.CreateJoinToken(ctx, muster.CreateJoinTokenInput{Server: true, Uses: new(2)})
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range u.light[:2] {
		process := u.net.command(l.k, "server", "--data-dir", filepath.Join(u.dir, fmt.Sprint("server", l.k)), "--listen", "0.0.0.0:9000",
			"--server-name", fmt.Sprint("joined", l.k), "--heartbeat-interval", "1s", "--join-server", token.Text+"@"+addressOf(hostServer))
		process.Stderr = u.log
		if err := process.Start(); err != nil {
			t.Fatal(err)
		}
		u.joined = append(u.joined, process)
	}
	current := func() bool {
		all, _ := u.api.Servers(ctx)
		return len(all) == 3 && !slices.ContainsFunc(all, func(s *muster.Server) bool { return !s.Votes || s.Status != muster.ServerCurrent })
	}
	until(t, "three servers vote", current)
	for _, l := range u.light {
		until(t, "the agent has stored all servers", func() bool {
			text, _ := os.ReadFile(filepath.Join(l.state, "known-servers"))
			return strings.Count(string(text), "\n") == 4
		})
	}
	u.settled("with three servers")

	u.phase.Store("while the first server was dead")
	other := u.clientOfOther()
	_ = u.server.Process.Kill()
	_ = u.server.Wait()
	u.light[0].upgrade(t) // an agent that starts now knows only the stored servers
	killed := time.Now()
	for _, l := range u.light {
		until(t, l.id()+" sends heartbeats to another server", func() bool {
			n, err := other.Node(ctx, l.id())
			return err == nil && n.LastSeen != nil && n.LastSeen.After(killed)
		})
	}
	u.serve("muster")
	until(t, "the first server is back", current)
}

func (u *upgrade) clientOfOther() *client.Client {
	dir := filepath.Join(u.dir, "server")
	bundle, _ := os.ReadFile(filepath.Join(dir, "ca", "ca.crt")) // DecodeBundle fails then
	roots, err := auth.DecodeBundle(bundle)
	if err != nil {
		u.t.Fatal(err)
	}
	api, err := client.New(client.Options{
		URL: serverURL(1), Key: firstKey(u.t, dir), Transport: u.net.transport(hostServer),
		Trust: func() auth.Trust { return auth.Trust{Roots: roots} },
	})
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { _ = api.Close() })
	return api
}
