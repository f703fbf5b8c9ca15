package registration_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

func ExampleLookup() {
	feed := startExampleFeed() // a NATS server, with web on two addresses and db on one
	defer feed.stop()

	conn, err := registration.Connect(registration.ConnectOptions{URL: feed.url, Token: "secret"})
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	stream := registration.NewStream(conn, registration.StreamOptions{})

	filter := model.RegistrationFilter{Cluster: "prod", Service: "web"}
	found, err := registration.Lookup(context.Background(), stream, filter)
	if err != nil {
		log.Fatal(err)
	}
	for _, entry := range found.Entries {
		if entry.Port != nil { // a port is optional
			fmt.Println(entry.Address, *entry.Port)
		}
	}
	// Output:
	// 10.0.0.9 8080
	// 10.0.0.10 8080
}

func ExampleWatch() {
	feed := startExampleFeed() // a NATS server, with web on two addresses and db on one
	defer feed.stop()

	conn, err := registration.Connect(registration.ConnectOptions{URL: feed.url, Token: "secret"})
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	stream := registration.NewStream(conn, registration.StreamOptions{})

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	servers := map[string]*model.Entry{}
	filter := model.RegistrationFilter{Service: "web"}
	err = registration.Watch(ctx, stream, filter, func(event registration.Event) error {
		switch event.Type {
		case registration.EventRegister:
			servers[event.Entry.Key] = event.Entry
			fmt.Println("register", event.Entry.Address)
		case registration.EventRemove:
			delete(servers, event.Entry.Key)
			fmt.Println("remove", event.Entry.Address)
			cancel() // the example ends here
		case registration.EventSynced:
			fmt.Println(len(servers), "servers")
			feed.removeWeb("10.0.0.9") // as its publisher would
		case registration.EventInterrupted:
			log.Println("keeping the known servers:", event.Err)
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		log.Fatal(err) // after ErrNoStream or ErrRecreated, a program can pause and call Watch again
	}
	// Output:
	// register 10.0.0.10
	// register 10.0.0.9
	// 2 servers
	// remove 10.0.0.9
}

// exampleFeed is the NATS server of an example, with its publisher.
type exampleFeed struct {
	url       string
	removeWeb func(address string)
	stop      func()
}

func startExampleFeed() exampleFeed {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "feed")
	check(err)
	server, err := registration.NewEmbedded(
		registration.EmbeddedOptions{Dir: dir, Listen: "127.0.0.1:0", Token: "secret", Logger: discardLogger()})
	check(err)
	check(server.Heal(ctx))
	conn, err := registration.Connect(registration.ConnectOptions{Embedded: server})
	check(err)
	stream := registration.NewStream(conn, registration.StreamOptions{})
	_, err = stream.Ensure(ctx)
	check(err)

	publisher, sequences := registration.NewJetStream(stream, "example"), map[string]uint64{}
	for _, entry := range []*model.Registration{
		entryAt("web", "10.0.0.10", 8080), entryAt("web", "10.0.0.9", 8080), entryAt("db", "10.0.0.6", 5432),
	} {
		sequences[entry.Address], err = publisher.Publish(ctx, entry, noPreviousMessage)
		check(err)
	}
	return exampleFeed{
		url: "nats://" + server.Addr(),
		removeWeb: func(address string) {
			_, err := publisher.Remove(ctx, registration.Subject(entryAt("web", address, 8080)), sequences[address])
			check(err)
		},
		stop: func() {
			conn.Close()
			check(errors.Join(server.Close(), os.RemoveAll(dir)))
		},
	}
}

func entryAt(service, address string, port int) *model.Registration {
	entry := entryWithoutTTL(service)
	entry.Address, entry.Port = address, &port
	return entry
}
