package e2e_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// consoleSite is a cluster that a browser reaches through a tunnel, as with ssh -L.
type consoleSite struct {
	*appSite
	*consoleTunnel
}

type consoleTunnel struct {
	url string

	mu     sync.Mutex
	conns  []net.Conn // to the server
	frozen bool
}

func withConsole(s *appSite) *consoleSite {
	return &consoleSite{s, openTunnel(s.t, s.net.transport(hostServer))}
}

// openTunnel forwards a local port to the server on the loopback interface that a transport reaches.
func openTunnel(t *testing.T, to *http.Transport) *consoleTunnel {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	c := &consoleTunnel{url: "http://" + listener.Addr().String()}
	t.Cleanup(func() { _ = listener.Close() })
	ctx := t.Context()
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer near.Close()
				far, err := to.DialContext(ctx, "tcp", "127.0.0.1:9000")
				if err == nil {
					c.relay(near, far)
				}
			}()
		}
	}()
	return c
}

func (c *consoleTunnel) relay(near, far net.Conn) {
	defer far.Close()
	c.mu.Lock()
	frozen := c.frozen
	c.conns = append(c.conns, far)
	c.mu.Unlock()
	if frozen {
		return
	}
	gone := make(chan struct{})
	go func() {
		_, _ = io.Copy(far, near)
		_, _ = io.Copy(io.Discard, near)
		_ = far.Close()
		close(gone)
	}()
	_, _ = io.Copy(near, far)
	c.mu.Lock()
	frozen = c.frozen
	c.mu.Unlock()
	if frozen { // the browser is not told
		<-gone
	}
}

// freeze ends all connections without telling the browser, as the sleep of a laptop does, and refuses new ones.
func (c *consoleTunnel) freeze(frozen bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.frozen = frozen; frozen {
		for _, conn := range c.conns {
			_ = conn.Close()
		}
	}
}

// link returns a sign-in link, from the command that prints one. It uses the first key, unless there is another file.
func (c *consoleSite) link(flags ...string) string {
	c.t.Helper()
	_, code, found := strings.Cut(strings.TrimSpace(c.mustCLI(append([]string{"console"}, flags...)...)), ":9000/#")
	if !found {
		c.t.Fatal("muster console prints no link to /")
	}
	return c.url + "/#" + code
}

// ask sends a GraphQL operation with the first key.
func (c *consoleSite) ask(result any, query string, variables map[string]any) {
	c.t.Helper()
	body, err := json.Marshal(map[string]any{"query": query, "variables": variables})
	must(c.t, err)
	request, err := http.NewRequest("POST", "http://127.0.0.1:9000/graphql", bytes.NewReader(body))
	must(c.t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+firstKey(c.t, filepath.Join(c.dir, "server")))
	request.Close = true
	response, err := c.net.transport(hostServer).RoundTrip(request)
	must(c.t, err)
	defer response.Body.Close()
	answer := struct {
		Data   any
		Errors []any
	}{Data: result}
	if must(c.t, json.NewDecoder(response.Body).Decode(&answer)); len(answer.Errors) > 0 {
		c.t.Fatalf("%s: %v", query, answer.Errors)
	}
}

// idOf returns the id of the object with a name.
func (c *consoleSite) idOf(name string) string {
	c.t.Helper()
	var answer struct{ Why struct{ SubjectID string } }
	c.ask(&answer, `query ($id: ID) { why(id: $id) { subjectId } }`, map[string]any{"id": name})
	return answer.Why.SubjectID
}

func (c *consoleSite) killServer() {
	_ = c.server.Process.Kill()
	_ = c.server.Wait()
}

func (c *consoleSite) startServerAgain() {
	c.server = c.net.command(hostServer, c.serverArgs...)
	c.server.Stderr = c.log
	must(c.t, c.server.Start())
	c.afterClose = c.killServer
}

// waits is a command that runs until it is asked to end.
const waits = `trap 'exit 0' TERM; while :; do sleep 60 & wait $!; done`

// small are the flags of a replica that is quickly ready and quickly gone.
var small = []string{"--type", "NANO", "--stable-for", "1s", "--drain-for", "0s"}

func (c *consoleSite) sh(script string, args ...string) string {
	c.t.Helper()
	return c.mustCLI(append(args, "--", "sh", "-c", script)...)
}

// step runs a subtest in which the site and the tabs report to it.
func (c *consoleSite) step(name string, b *tab, test func(*testing.T)) {
	outer := c.t
	b.run(name, func(t *testing.T) {
		c.t = t
		test(t)
	})
	c.t = outer
}
