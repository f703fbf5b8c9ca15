//go:build linux && !client

package cli_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/registration"
)

// natsFeed is a NATS server on a port, with a publisher. No muster server runs.
type natsFeed struct {
	t            *testing.T
	dir, address string
	flags        []string // with which commands reach the server
	server       *registration.Embedded
	conn         *registration.Conn
}

func startNATSFeed(t *testing.T) *natsFeed {
	f := &natsFeed{t: t, dir: t.TempDir(), address: testport.Address(t)}
	f.flags = []string{"--nats-url", "nats://" + f.address, "--nats-token-file", f.path("token")}
	f.check(os.WriteFile(f.path("token"), []byte("secret\n"), 0o600))
	f.check(os.WriteFile(f.path("template"), []byte(portsTemplate), 0o600))
	f.start()
	t.Cleanup(f.stop)
	return f
}

const portsTemplate = `{{ range registrations "prod" "prometheus" "web" "*" }}{{ .Port }} {{ end }}`

func (f *natsFeed) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *natsFeed) path(name string) string { return filepath.Join(f.dir, name) }

func (f *natsFeed) start() {
	var err error
	f.server, err = registration.NewEmbedded(registration.EmbeddedOptions{
		Dir: f.path("nats"), Listen: f.address, Token: "secret", Logger: slog.New(slog.DiscardHandler),
	})
	f.check(err)
	f.check(f.server.Heal(f.t.Context()))
	f.conn, err = registration.Connect(registration.ConnectOptions{Embedded: f.server})
	f.check(err)
}

func (f *natsFeed) stop() {
	f.conn.Close()
	f.check(f.server.Close())
}

func (f *natsFeed) createStream() {
	_, err := registration.NewStream(f.conn, registration.StreamOptions{}).Ensure(f.t.Context())
	f.check(err)
}

func (f *natsFeed) deleteStream() {
	f.check(f.conn.JetStream().DeleteStream(f.t.Context(), "REGISTRATION"))
}

// Headers of the messages that tests publish.
func byOthers() nats.Header { return nats.Header{} }
func byMuster() nats.Header { return nats.Header{"Muster-Origin": {"c-1"}} }
func asMarker() nats.Header { return nats.Header{"Nats-Marker-Reason": {"Remove"}} }

// publish sends a message for each of these ports of prod/prometheus/web on 10.0.0.1.
func (f *natsFeed) publish(header nats.Header, ports ...int) {
	for _, port := range ports {
		subject := fmt.Sprint("choria.ccm.registration.v1.prod.prometheus.web.10_0_0_1.", port)
		msg := &nats.Msg{Subject: subject, Header: header}
		if header.Get("Nats-Marker-Reason") == "" {
			msg.Data = fmt.Appendf(nil,
				`{"cluster":"prod","protocol":"prometheus","service":"web","address":"10.0.0.1",`+
					`"port":%d,"priority":%[1]d}`, port)
		}
		_, err := f.conn.JetStream().PublishMsg(f.t.Context(), msg)
		f.check(err)
	}
}

// arguments returns a command line that reads this feed. The word FILE stands for an output file.
func (f *natsFeed) arguments(line string) []string {
	line = strings.NewReplacer("FILE", f.path("out"), "TEMPLATE", f.path("template")).Replace(line)
	return append(strings.Fields(line), f.flags...)
}

// want runs a command, and compares its exit code and a part of all that it prints.
func (f *natsFeed) want(line string, wantCode int, wantText string) (out string) {
	f.t.Helper()
	code, out, said := run(nil, f.arguments(line)...)
	if code != wantCode || !strings.Contains(out+said, wantText) {
		f.t.Fatalf("%s exits with %d, want %d and %q:\n%s%s", line, code, wantCode, wantText, out, said)
	}
	return out
}

func (f *natsFeed) file() string {
	text, _ := os.ReadFile(f.path("out"))
	return string(text)
}

func (f *natsFeed) wantFile(want string) {
	f.t.Helper()
	if got := f.file(); got != want {
		f.t.Fatalf("file = %q, want %q", got, want)
	}
}

// watchOutput collects what a running command prints.
type watchOutput struct {
	t    *testing.T
	mu   sync.Mutex
	text string
	read int // where the last awaited text has ended
}

func (o *watchOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text += string(p)
	return len(p), nil
}

// await waits until the command has printed these texts in order, after those of earlier calls.
func (o *watchOutput) await(texts ...string) {
	o.t.Helper()
	for deadline := time.Now().Add(time.Minute); len(texts) > 0; time.Sleep(10 * time.Millisecond) {
		o.mu.Lock()
		all := o.text
		o.mu.Unlock()
		if at := strings.Index(all[o.read:], texts[0]); at >= 0 {
			o.read, texts = o.read+at+len(texts[0]), texts[1:]
		} else if time.Now().After(deadline) {
			o.t.Fatalf("%q is missing after byte %d of:\n%s", texts[0], o.read, all)
		}
	}
}

// watch runs a command until the test ends.
func (f *natsFeed) watch(line string) *watchOutput {
	printed, done := &watchOutput{t: f.t}, make(chan int)
	ctx, cancel := context.WithCancel(context.Background())
	noEnvironment := func(string) (string, bool) { return "", false }
	std := cli.Std{Program: "muster", In: strings.NewReader(""), Out: printed, Err: printed, LookupEnv: noEnvironment}
	go func() { done <- cli.Main(ctx, f.arguments(line), std) }()
	f.t.Cleanup(func() {
		cancel()
		if code := <-done; code != exit.OK {
			f.t.Errorf("%s exits with %d:\n%s", line, code, printed.text)
		}
	})
	return printed
}

const renderFromNATS = "render -t TEMPLATE -o FILE"

func TestNATS_CommandsNeedNoServer(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	f := startNATSFeed(t)
	f.createStream()
	f.publish(byOthers(), 2, 3)
	f.publish(byMuster(), 1)
	f.publish(asMarker(), 3)
	f.want("registration query", exit.OK, "10.0.0.1:2   2          REGISTERED   -     elsewhere")
	out := f.want("registration query --preferred -o json", exit.OK, `"origin": "c-1"`)
	if strings.Count(out, `"key"`) != 1 {
		t.Errorf("want only the entry with the best priority:\n%s", out)
	}
	f.want("registration query --service db -o json", exit.OK, `"entries": []`)
	f.want(renderFromNATS+" --dry-run", exit.OK, "+1 2 ")
	f.want(renderFromNATS, exit.OK, "rendered")
	f.wantFile("1 2 ")
	f.want("registration prometheus -o FILE.json", exit.OK, "rendered")
	targets, _ := os.ReadFile(f.path("out.json"))
	if !strings.Contains(string(targets), `["10.0.0.1:1","10.0.0.1:2"]`) {
		t.Errorf("targets = %s", targets)
	}

	wantUnavailable := func(text string) {
		t.Helper()
		for _, line := range []string{
			"registration query", renderFromNATS + " --allow-empty", "registration prometheus -o FILE",
		} {
			f.want(line, exit.Unavailable, text)
		}
		f.wantFile("1 2 ")
	}
	f.deleteStream()
	wantUnavailable("NATS has no stream REGISTRATION")
	f.check(os.WriteFile(f.path("token"), []byte("wrong"), 0o600))
	wantUnavailable("it refuses the credentials; correct the token in nats-token-file")
	f.stop()
	wantUnavailable("the discovery feed cannot be reached")
}

func TestNATS_GuardLetsEntriesOfMusterGo(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	f := startNATSFeed(t)
	f.createStream()
	wantRender := func(code int, file string) {
		t.Helper()
		f.want(renderFromNATS, code, "")
		f.wantFile(file)
	}
	f.publish(byOthers(), 1, 2, 3, 4)
	wantRender(exit.OK, "1 2 3 4 ")
	f.publish(asMarker(), 2, 3, 4)
	wantRender(exit.Refused, "1 2 3 4 ")

	f.publish(byMuster(), 1, 2, 3, 4)
	wantRender(exit.OK, "1 2 3 4 ")
	f.publish(asMarker(), 2, 3, 4)
	f.want(renderFromNATS+" --max-shrink 50", exit.Refused, "only 1 of 4 entries are left")
	wantRender(exit.OK, "1 ")
	f.publish(asMarker(), 1)
	wantRender(exit.Refused, "1 ")

	f.publish(byMuster(), 1, 2, 3, 4)
	wantRender(exit.OK, "1 2 3 4 ")
	f.deleteStream()
	time.Sleep(time.Second) // NATS deletes the files
	f.createStream()
	f.publish(byMuster(), 1)
	wantRender(exit.Refused, "1 2 3 4 ")
	wantRender(exit.Refused, "1 2 3 4 ")
}

func TestNATS_WatchesOutlastTheStream(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	f := startNATSFeed(t)
	lines, changes := f.watch("registration watch"), f.watch("registration watch --from-now -o json")
	renders := f.watch(renderFromNATS + " --watch --quiet 300ms")
	awaitAll := func(text string) {
		t.Helper()
		for _, command := range []*watchOutput{lines, changes, renders} {
			command.await(text)
		}
	}
	awaitFile := func(want string) {
		t.Helper()
		for f.file() != want {
			renders.await("msg=rendered")
		}
	}
	awaitAll("NATS has no stream REGISTRATION; waiting for it")
	f.createStream()
	lines.await("up to date; following")
	changes.await(`"type":"SYNCED"`)
	f.publish(byMuster(), 1, 2, 3, 4)
	awaitFile("1 2 3 4 ")

	f.stop()
	awaitAll("the discovery feed cannot be reached")
	f.start()
	awaitAll("the discovery feed can be read again")
	f.publish(asMarker(), 2, 3, 4)
	awaitFile("1 ")
	f.publish(nats.Header{"Nats-TTL": {"2s"}}, 5)
	lines.await("REGISTER  prod/prometheus/web   10.0.0.1:5",
		"REMOVE    prod/prometheus/web   10.0.0.1:5", "because: MaxAge")
	f.publish(byMuster(), 2, 3, 4)
	awaitFile("1 2 3 4 ")

	f.deleteStream()
	awaitAll("waiting for it")
	f.createStream()
	f.publish(byMuster(), 1)
	lines.await("REGISTER  prod/prometheus/web   10.0.0.1:1")
	changes.await(`"type":"RESTART"`, `"type":"SYNCED"`)
	renders.await("keeps the previous entries of prod/prometheus/web/*")
	f.wantFile("1 2 3 4 ")
	f.publish(byMuster(), 6, 7)
	awaitFile("1 6 7 ")
}

func TestRegistrationQuery_OnlyAFlagSelectsNATS(t *testing.T) {
	server := "http://" + testport.Address(t) // nothing listens there, nor at the address of NATS
	env := map[string]string{
		"MUSTER_NATS_URL": "nats://" + testport.Address(t), "MUSTER_NATS_CREDS": "absent",
		"MUSTER_SERVER": server, "MUSTER_KEY": someKey, "MUSTER_TIMEOUT": "50ms",
	}
	for line, want := range map[string]string{
		"query":                                strings.TrimPrefix(server, "http://"),
		"query --nats-url=":                    "--nats-url is given, but no NATS server is named",
		"query --nats-creds user.creds":        "--nats-creds is given, but no NATS server is named",
		"query --nats-url a --nats-context b":  "cannot be combined",
		"query --nats-url http://127.0.0.1":    "is not a NATS scheme",
		"watch --nats-url a --since somewhere": "--since needs a muster server",
	} {
		code, _, said := run(env, append([]string{"registration"}, strings.Fields(line)...)...)
		if code == exit.OK || !strings.Contains(said, want) {
			t.Errorf("%s exits with %d and says %q, want %q", line, code, said, want)
		}
	}
}
