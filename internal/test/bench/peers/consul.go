package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// consul is a single server without ACLs. A heartbeat passes a TTL check of its agent, an entry is a service in its
// catalog, and a watcher repeats a blocking query.
type consul struct {
	address string
	silence time.Duration
	peers   [2]int // the ports of Raft and of gossip, which must stay the same when the server restarts
}

func (*consul) name() string { return "Consul" }

func (c *consul) command(bin, dir string, ports [2]int, silence time.Duration) *exec.Cmd {
	c.address, c.silence = loopback(ports[0]), silence
	if c.peers == [2]int{} {
		c.peers = freePorts()
	}
	config := filepath.Join(dir, "consul.json")
	check(os.WriteFile(config, must(json.Marshal(map[string]any{
		"server":               true,
		"bootstrap_expect":     1,
		"node_name":            "server",
		"bind_addr":            "127.0.0.1",
		"data_dir":             filepath.Join(dir, "data"),
		"log_level":            "err",
		"disable_update_check": true,
		"limits":               map[string]int{"http_max_conns_per_client": 20_000},
		"ports": map[string]int{
			"http": ports[0], "server": c.peers[0], "serf_lan": c.peers[1], "serf_wan": -1, "dns": -1,
		},
	})), 0o600))
	return exec.Command(filepath.Join(bin, "consul"), "agent", "-config-file", config)
}

type consulConnection struct {
	*consul
	http   *http.Transport
	closed chan struct{}
}

func (c *consul) connect() (connection, error) {
	return consulConnection{c, &http.Transport{DisableCompression: true}, make(chan struct{})}, nil
}

// call returns the body of an answer, and its index for the next blocking query.
func (c consulConnection) call(ctx context.Context, method, path, body string) ([]byte, string, error) {
	request := must(http.NewRequestWithContext(ctx, method, "http://"+c.address+path, bytes.NewBufferString(body)))
	response, err := c.http.RoundTrip(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %s: %s", path, response.Status, answer)
	}
	return answer, response.Header.Get("X-Consul-Index"), err
}

func (c consulConnection) put(path, body string) {
	_, _, err := c.call(context.Background(), http.MethodPut, path, body)
	check(err)
}

func (c consulConnection) join(member int) func() {
	c.put("/v1/agent/check/register", fmt.Sprintf(`{"Name":"m%d","TTL":%q}`, member, c.silence))
	return func() { c.put(fmt.Sprint("/v1/agent/check/pass/m", member), "") }
}

func (c consulConnection) register(e entry) {
	c.put("/v1/catalog/register", fmt.Sprintf(`{"Node":"n%d","Address":%q,"Service":{"Service":%q,"Port":8080}}`,
		e.number, e.address(), e.service))
}

func (c consulConnection) lookUp(service string) (int, error) {
	answer, _, err := c.call(context.Background(), http.MethodGet, "/v1/catalog/service/"+service, "")
	return bytes.Count(answer, []byte(`"ServiceName"`)), err
}

// follow repeats a blocking query until the connection is closed.
func (c consulConnection) follow(path string, changed func()) {
	_, index, err := c.call(context.Background(), http.MethodGet, path, "")
	check(err)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-c.closed
		cancel()
	}()
	go func() {
		for {
			_, next, err := c.call(ctx, http.MethodGet, path+"?index="+index, "")
			if err != nil {
				return
			}
			if next != index {
				index = next
				changed()
			}
		}
	}()
}

func (c consulConnection) watch(service string, changed func()) {
	c.follow("/v1/catalog/service/"+service, changed)
}

func (c consulConnection) checkService() func(ok bool) {
	c.put("/v1/agent/service/register", `{"Name":"checked","Check":{"TTL":"1h","Status":"passing"}}`)
	return func(ok bool) {
		c.put("/v1/agent/check/"+map[bool]string{true: "pass", false: "fail"}[ok]+"/service:checked", "")
	}
}

func (c consulConnection) watchHealth(_ string, changed func()) {
	c.follow("/v1/health/checks/checked", changed)
}

func (consulConnection) watchMembers(func(int)) bool { return false }

func (c consulConnection) close() {
	close(c.closed)
	c.http.CloseIdleConnections()
}
