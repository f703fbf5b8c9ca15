//go:build linux && !client

package cli_test

import (
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/internal/test/testport"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// startNATSWithUsers starts a NATS server with the feed's stream. The user reader may publish to these subjects, and
// the user refused to none. Both have the password pw. The feed's own connection may do everything.
func startNATSWithUsers(t *testing.T, readerSubjects []string) *natsFeed {
	f := &natsFeed{t: t, dir: t.TempDir(), address: testport.Address(t)}
	f.check(os.WriteFile(f.path("template"), []byte(portsTemplate), 0o600))
	options := &natsserver.Options{NoSigs: true, NoLog: true}
	f.check(options.ProcessConfigString(fmt.Sprintf(`
		listen: %q
		jetstream: {store_dir: %q}
		authorization: {users: [
			{user: admin, password: pw},
			{user: refused, password: pw, permissions: {subscribe: "_INBOX.>", publish: "nothing"}},
			{user: reader, password: pw, permissions: {subscribe: "_INBOX.>", publish: ["%s"]}}]}`,
		f.address, f.dir, strings.Join(readerSubjects, `", "`))))
	server, err := natsserver.NewServer(options)
	f.check(err)
	server.Start()
	t.Cleanup(func() {
		server.Shutdown()
		server.WaitForShutdown()
	})
	if !server.ReadyForConnections(time.Minute) {
		t.Fatal("NATS has not started")
	}
	f.conn, err = registration.Connect(registration.ConnectOptions{
		URL: "nats://admin:pw@" + f.address, Logger: slog.New(slog.DiscardHandler),
	})
	f.check(err)
	t.Cleanup(f.conn.Close)
	f.createStream()
	return f
}

// jetStreamSubjectsIn returns the subjects of JetStream's API that a text names.
func jetStreamSubjectsIn(text string) []string {
	return regexp.MustCompile(`\$JS\.[\w.*>]+`).FindAllString(text, -1)
}

// advisedSubjects returns the subjects to which the manual lets a reader publish.
func advisedSubjects(t *testing.T) []string {
	manual, err := os.ReadFile("../../../docs/api/nats.md")
	if err != nil {
		t.Fatal(err)
	}
	_, permissions, _ := strings.Cut(string(manual), "\n## Permissions\n")
	return jetStreamSubjectsIn(permissions)
}

// The manual and the error message advise the same rights for a reader. Those rights suffice for every command, and
// reach no other stream of the account.
func TestNATS_AdvisedRightsOfAReaderReachOnlyTheFeed(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	advised := advisedSubjects(t)
	f := startNATSWithUsers(t, advised)
	f.publish(byOthers(), 1)
	orders, err := f.conn.JetStream().CreateStream(t.Context(), jetstream.StreamConfig{Name: "ORDERS", AllowDirect: true})
	f.check(err)
	_, err = orders.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "billing"})
	f.check(err)

	_, _, said := run(nil, "registration", "query", "--nats-url", "nats://refused:pw@"+f.address)
	_, advice, _ := strings.Cut(said, "give it publish on")
	if !slices.Equal(jetStreamSubjectsIn(advice), advised) || !strings.Contains(advice, "separate NATS account") {
		t.Errorf("the error is %q, want the advice of %q and of a separate account", said, advised)
	}

	f.flags = []string{"--nats-url", "nats://reader:pw@" + f.address}
	f.want("registration query", exit.OK, "10.0.0.1:1")
	f.want(renderFromNATS, exit.OK, "rendered")
	lines, renders := f.watch("registration watch"), f.watch("render -t TEMPLATE -o FILE.watched --watch --quiet 10ms")
	lines.await("up to date; following")
	renders.await("entries=1")
	f.publish(byOthers(), 2)
	lines.await("10.0.0.1:2")
	renders.await("entries=2")

	refusals := make(chan error, 1)
	reader, err := nats.Connect("nats://reader:pw@"+f.address,
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { refusals <- err }))
	f.check(err)
	defer reader.Close()
	for _, subject := range []string{
		"$JS.API.CONSUMER.CREATE.ORDERS",
		"$JS.API.CONSUMER.CREATE.ORDERS.copy",
		"$JS.API.CONSUMER.DURABLE.CREATE.ORDERS.copy",
		"$JS.API.CONSUMER.MSG.NEXT.ORDERS.billing",
		"$JS.API.CONSUMER.DELETE.ORDERS.billing",
		"$JS.API.STREAM.MSG.GET.ORDERS",
		"$JS.API.DIRECT.GET.ORDERS",
	} {
		f.check(reader.PublishRequest(subject, nats.NewInbox(), nil))
		f.check(reader.Flush()) // a refusal comes before the answer to the flush
		if err := reader.LastError(); err == nil || !strings.Contains(err.Error(), `"`+subject+`"`) {
			t.Fatalf("the reader may publish to %s", subject)
		}
		<-refusals
	}
	// The stream in the body of a request does not override the stream in its subject.
	const consumerOfOrders = `{"stream_name": "ORDERS", "config": {"name": "copy", "ack_policy": "none"}}`
	_, err = reader.Request("$JS.API.CONSUMER.CREATE.REGISTRATION.copy", []byte(consumerOfOrders), time.Minute)
	f.check(err)
	info, err := orders.Info(t.Context())
	f.check(err)
	if info.State.Consumers != 1 {
		t.Errorf("ORDERS has %d consumers, want only billing", info.State.Consumers)
	}
}

// When a server is away for longer than the ttl, render keeps its entries, and a watch reports their expiry. A mere
// refresh shows render that the server has returned, and is no event of the watch.
func TestNATS_RenderKeepsTheEntriesOfAStoppedServer(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	f := startNATSFeed(t)
	f.createStream()
	f.publish(byMuster(), 1)
	events := f.watch("registration watch -o json")
	renders := f.watch(renderFromNATS + " --watch --allow-empty --quiet 10ms")
	events.await(`"type":"SYNCED"`)
	renders.await("entries=1")

	f.publish(nats.Header{"Muster-Origin": {"c-1"}, "Nats-TTL": {"1s"}}, 3) // the port is also the priority
	events.await(`"reason":"MaxAge"`)
	renders.await("its server is probably down")
	f.publish(byOthers(), 2) // no backup of the expired entry, which would take its place
	renders.await("entries=3")
	f.wantFile("1 2 3 ")

	f.publish(byMuster(), 1)
	renders.await("publishes again")
	f.publish(asMarker(), 2)
	events.await(`"reason":"Remove"`)
	events.mu.Lock()
	defer events.mu.Unlock()
	if got := strings.Count(events.text, `"port":1,`); got != 1 {
		t.Errorf("the refreshed entry has %d events, want 1:\n%s", got, events.text)
	}
}

// render keeps the last backend of a name after a failure, but drops it when its marker says that it is retired. The
// rights of a reader suffice for that.
func TestNATS_RenderDropsARetiredBackend(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	f := startNATSWithUsers(t, advisedSubjects(t))
	f.flags = []string{"--nats-url", "nats://reader:pw@" + f.address}
	cluster := registration.NewJetStream(registration.NewStream(f.conn, registration.StreamOptions{}), "c-1")
	web := &model.Registration{
		Cluster: "prod", Protocol: "prometheus", Service: "web", Address: "10.0.0.1", Port: new(80), Priority: 1,
	}
	sequence, err := cluster.Publish(t.Context(), web, 0)
	f.check(err)
	f.want(renderFromNATS, exit.OK, "rendered")

	sequence, err = cluster.Remove(t.Context(), registration.Subject(web), sequence)
	f.check(err)
	f.want(renderFromNATS, exit.Refused, "keeps the previous entries")
	f.wantFile("80 ")

	sequence, err = cluster.Retire(t.Context(), registration.Subject(web), sequence)
	f.check(err)
	f.want(renderFromNATS+" --dry-run", exit.OK, "+9 ")
	f.want(renderFromNATS, exit.OK, "rendered")
	f.wantFile("9 ") // the placeholder

	sequence, err = cluster.Publish(t.Context(), web, sequence)
	f.check(err)
	renders := f.watch(renderFromNATS + " --watch --quiet 10ms")
	renders.await("rendered")
	f.wantFile("80 ")
	_, err = cluster.Retire(t.Context(), registration.Subject(web), sequence)
	f.check(err)
	renders.await("rendered")
	f.wantFile("9 ")
}
