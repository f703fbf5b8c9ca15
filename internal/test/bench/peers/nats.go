package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// nats is a server with JetStream. Entries are messages in a stream on disk that is synced after each one, and
// heartbeats are messages in a stream in memory. Watchers get the entries as the stream republishes them.
type nats struct {
	address string
	ready   bool // the streams exist
}

func (*nats) name() string { return "nats-server" }

func (n *nats) command(bin, dir string, ports [2]int, _ time.Duration) *exec.Cmd {
	n.address, n.ready = loopback(ports[0]), false
	config := filepath.Join(dir, "nats.conf")
	text := fmt.Sprintf("listen: %q\njetstream { store_dir: %q, sync_interval: always }\n", n.address, dir)
	check(os.WriteFile(config, []byte(text), 0o600))
	return exec.Command(filepath.Join(bin, "nats-server"), "--config", config)
}

type natsConnection struct {
	*client.Conn
	js      jetstream.JetStream
	answers *client.Subscription
}

func (n *nats) connect() (connection, error) {
	conn, err := client.Connect(n.address)
	if err != nil {
		return nil, err
	}
	c := natsConnection{conn, must(jetstream.New(conn)), must(conn.SubscribeSync(conn.NewInbox()))}
	for _, stream := range []jetstream.StreamConfig{
		{Name: "beats", Subjects: []string{"beats.*"}, Storage: jetstream.MemoryStorage, MaxMsgsPerSubject: 1},
		{
			Name: "entries", Subjects: []string{"entries.>"}, MaxMsgsPerSubject: 1, AllowDirect: true,
			RePublish: &jetstream.RePublish{Source: "entries.watched.>", Destination: "changed.watched.>"},
		},
	} {
		if !n.ready {
			must(c.js.CreateOrUpdateStream(context.Background(), stream))
		}
	}
	n.ready = true
	return c, nil
}

func (c natsConnection) join(member int) func() {
	subject := fmt.Sprint("beats.", member)
	return func() { must(c.js.Publish(context.Background(), subject, nil)) }
}

func (c natsConnection) register(e entry) {
	must(c.js.Publish(context.Background(), fmt.Sprint("entries.", e.service, ".", e.number), []byte(e.value())))
}

func (c natsConnection) lookUp(service string) (int, error) {
	request := `{"multi_last":["entries.` + service + `.*"]}`
	if err := c.PublishRequest("$JS.API.DIRECT.GET.entries", c.answers.Subject, []byte(request)); err != nil {
		return 0, err
	}
	for n := 0; ; n++ {
		m, err := c.answers.NextMsg(10 * time.Second)
		if err != nil || m.Header.Get("Status") != "" { // the end of the batch
			return n, err
		}
	}
}

func (c natsConnection) watch(service string, changed func()) {
	must(c.Subscribe("changed."+service+".*", func(*client.Msg) { changed() }))
	check(c.Flush())
}

func (natsConnection) watchMembers(func(int)) bool { return false }

func (c natsConnection) close() { c.Close() }
