package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/websocket"
)

// The heartbeat is that of the agent. A look-up asks for as much as the other servers return.
const (
	joinDocument = `mutation ($input: RegisterNodeInput!) { registerNode(input: $input) { node { uid } } }`
	beatDocument = `mutation Heartbeat($input: HeartbeatInput!) {
		heartbeat(input: $input) { nextBeatIn epoch desiredRevision reportSequence peers } }`
	registerDocument = `mutation ($input: RegisterInput!) { register(input: $input) { revision } }`
	entryFields      = `{ key cluster protocol service address port priority revision }`
	lookUpDocument   = `query ($service: String) {
		registrations(service: $service) { revision entries ` + entryFields + ` } }`
	// A second root field keeps the server from using its shortcut.
	slowLookUpDocument = `query ($service: String) {
		registrations(service: $service) { revision entries ` + entryFields + ` } __typename }`
	watchDocument = `subscription ($service: String) {
		registrationChanges(initial: false, filter: {service: $service}) {
			type cursor registration ` + entryFields + ` } }`
	membersDocument = `subscription { nodeChanges(initial: false) { type status node { id } } }`

	checkedDocument = `mutation { registerService(input: {name: "checked", address: "127.0.0.2", port: 8080,
		ifMissing: true, checks: [{name: "alive", kind: TTL, interval: "1h"}]}) { revision } }`
	reportDocument = `mutation ($status: CheckStatus!) {
		reportCheck(input: {serviceId: "checked", check: "alive", status: $status}) { service { id } } }`
	healthDocument = `subscription { healthChanges(%s) { type cursor kind objectId name status severity reason derived } }`
	cursorDocument = `{ serverInfo { cursor } }`
)

// muster runs with access keys and with its discovery feed, as by default.
type muster struct {
	overHTTP     bool
	address, dir string
}

func (m *muster) name() string {
	if m.overHTTP {
		return "muster, HTTP"
	}
	return "muster, socket"
}

func (m *muster) command(bin, dir string, ports [2]int, silence time.Duration) *exec.Cmd {
	m.address, m.dir = loopback(ports[0]), filepath.Join(dir, "data")
	cmd := exec.Command(filepath.Join(bin, "muster"), "server", "--data-dir", m.dir, "--listen", m.address,
		"--default-registry", "none", "--acme-directory", "none",
		"--max-websockets", "20000", "--max-websockets-each", "20000",
		"--heartbeat-interval", (silence / 3).String(), "--unhealthy-after", silence.String(), "--prune-after", "2h")
	cmd.Env = append(os.Environ(), "MUSTER_RUN_DIR="+filepath.Join(dir, "run"))
	return cmd
}

func (m *muster) authorization() (string, error) {
	key, err := os.ReadFile(filepath.Join(m.dir, "admin.key"))
	return "Bearer " + strings.TrimSpace(string(key)), err
}

func (m *muster) profile(d time.Duration) []byte {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%.0f", m.address, d.Seconds())
	request := must(http.NewRequest(http.MethodGet, url, nil))
	request.Header.Set("Authorization", must(m.authorization()))
	response := must(http.DefaultClient.Do(request))
	defer response.Body.Close()
	return must(io.ReadAll(response.Body))
}

type musterConnection struct {
	url, authorization string
	lookUpDocument     string
	http               *http.Transport // or
	socket             *websocket.Conn
	quoted             map[string][]byte // documents as JSON
}

func (m *muster) connect() (connection, error) {
	authorization, err := m.authorization()
	if err != nil {
		return nil, err
	}
	c := &musterConnection{
		url:            m.address + "/graphql",
		authorization:  authorization,
		lookUpDocument: lookUpDocument,
		quoted:         map[string][]byte{},
	}
	if m.overHTTP {
		c.http = &http.Transport{}
		return c, nil
	}
	dialer := websocket.Dialer{Subprotocols: []string{"graphql-transport-ws"}}
	var response *http.Response
	c.socket, response, err = dialer.Dial("ws://"+c.url, nil)
	if errors.Is(err, websocket.ErrBadHandshake) {
		return nil, fmt.Errorf("muster answers %s: %s", response.Status, must(io.ReadAll(response.Body)))
	}
	if err != nil {
		return nil, err
	}
	hello := map[string]any{"type": "connection_init", "payload": map[string]string{"authorization": authorization}}
	if err = c.socket.WriteJSON(hello); err == nil {
		_, _, err = c.socket.ReadMessage()
	}
	return c, err
}

func (c *musterConnection) request(document, variables string) []byte {
	if c.quoted[document] == nil {
		c.quoted[document] = must(json.Marshal(document))
	}
	return fmt.Appendf(nil, `{"query":%s,"variables":%s}`, c.quoted[document], variables)
}

func (c *musterConnection) subscribe(document, variables string) error {
	message := fmt.Appendf(nil, `{"id":"1","type":"subscribe","payload":%s}`, c.request(document, variables))
	return c.socket.WriteMessage(websocket.TextMessage, message)
}

// call returns the answer to a query or mutation, which has no errors.
func (c *musterConnection) call(document, variables string) (answer []byte, err error) {
	if c.socket == nil {
		answer, err = c.post(c.request(document, variables))
	} else if err = c.subscribe(document, variables); err == nil {
		_, answer, err = c.socket.ReadMessage()
	}
	if err == nil && !bytes.Contains(answer, []byte(`{"data":{`)) {
		err = fmt.Errorf("muster answers %s", answer)
	}
	if err == nil && c.socket != nil {
		_, _, err = c.socket.ReadMessage() // complete
	}
	return answer, err
}

func (c *musterConnection) post(body []byte) ([]byte, error) {
	request := must(http.NewRequest(http.MethodPost, "http://"+c.url, bytes.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", c.authorization)
	response, err := c.http.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}

// valueOf returns the first string in a JSON text that has a name.
func valueOf(text []byte, name string) string {
	_, rest, _ := strings.Cut(string(text), `"`+name+`":"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

func (c *musterConnection) join(member int) func() {
	uid := valueOf(must(c.call(joinDocument, fmt.Sprintf(`{"input":{"id":"m%d","hostname":"h","addr":"127.0.0.1",`+
		`"port":1,"cpuCount":4,"memoryMb":4096,"incarnation":1}}`, member))), "uid")
	return func() {
		must(c.call(beatDocument, fmt.Sprintf(`{"input":{"uid":%q,"incarnation":1,"sentAt":%q,`+
			`"usage":{"cpuPercent":12.5,"memoryMb":900,"machines":[]}}}`, uid, time.Now().Format(time.RFC3339Nano))))
	}
}

func (c *musterConnection) register(e entry) {
	must(c.call(registerDocument, `{"input":`+e.value()+`}`))
}

func (c *musterConnection) lookUp(service string) (int, error) {
	answer, err := c.call(c.lookUpDocument, `{"service":"`+service+`"}`)
	return bytes.Count(answer, []byte(`"address"`)), err
}

// follow calls each with the changes of a subscription. It returns when the first event has arrived.
func (c *musterConnection) follow(document, variables string, each func(event []byte)) {
	check(c.subscribe(document, variables))
	_, event, err := c.socket.ReadMessage()
	if valueOf(event, "type") != "next" {
		check(fmt.Errorf("muster answers %s: %w", event, err))
	}
	go func() {
		for ; err == nil; _, event, err = c.socket.ReadMessage() {
			if bytes.Contains(event, []byte(`"CHANGE"`)) {
				each(event)
			}
		}
	}()
}

func (c *musterConnection) watch(service string, changed func()) {
	c.follow(watchDocument, `{"service":"`+service+`"}`, func([]byte) { changed() })
}

func (c *musterConnection) checkService() func(ok bool) {
	must(c.call(checkedDocument, "{}"))
	report := func(ok bool) {
		must(c.call(reportDocument, map[bool]string{true: `{"status":"OK"}`, false: `{"status":"CRITICAL"}`}[ok]))
	}
	report(true)
	return report
}

func (c *musterConnection) watchHealth(arguments string, changed func()) {
	c.follow(fmt.Sprintf(healthDocument, arguments), "{}", func([]byte) { changed() })
}

func (c *musterConnection) watchMembers(silent func(int)) bool {
	c.follow(membersDocument, "{}", func(event []byte) {
		if valueOf(event, "status") == "UNHEALTHY" {
			silent(must(strconv.Atoi(valueOf(event, `node":{"id`)[1:])))
		}
	})
	return true
}

func (c *musterConnection) close() {
	if c.socket != nil {
		_ = c.socket.Close()
	} else {
		c.http.CloseIdleConnections()
	}
}
