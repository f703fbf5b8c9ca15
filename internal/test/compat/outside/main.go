// Command outside stands for the programs of users. It is a module of its own, and uses each Go name that the manual
// and its examples show. `make compat` compiles it, and nothing runs it.
//
// If it no longer compiles, those programs break too. Restore the name, or give the upgrade step in CHANGELOG.md and
// then edit this file.
package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

func main() {
	ctx := context.Background()
	c, err := connect()
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	log.Print(errors.Join(launch(ctx, c), list(ctx, c), follow(ctx, c), holdLease(ctx, c), readFeed(ctx)))
}

func connect() (*client.Client, error) {
	if authority, err := x509.ParseCertificate(nil); err == nil {
		trust := func() client.Trust { return client.Trust{Roots: []*x509.Certificate{authority}} }
		return client.New(client.Options{Trust: trust})
	}
	return client.FromEnv()
}

func launch(ctx context.Context, c *client.Client) error {
	var instance *client.Instance
	instance, err := c.LaunchInstance(ctx, model.LaunchInstanceInput{
		Type: model.Nano, Name: "web", Command: []string{"httpd"}, Labels: model.Map{"app": "web"}, RequestID: "web-1",
	})
	var risk model.Warning
	for _, risk = range model.RisksOf(err) {
		fmt.Println(risk.Risk, risk.Message, risk.Avoid)
		ctx = client.WithAcknowledge(ctx, risk.Risk)
	}
	if model.CodeOf(err) == model.NoCapacity {
		return err
	}
	return c.WatchInstances(ctx, nil, client.WatchOptions{}, func(e client.Event) error {
		if e.Instance.ID == instance.ID && e.Instance.Status == model.Failed {
			return errors.New(e.Instance.StatusReason)
		}
		fmt.Println(e.Instance.Status == model.Running)
		return nil
	})
}

func list(ctx context.Context, c *client.Client) error {
	for instance, err := range c.AllInstances(ctx, &model.InstanceFilter{Labels: model.Map{"app": "web"}}) {
		if err != nil {
			return err
		}
		fmt.Println(instance.ID, instance.Name, instance.Status)
	}
	return nil
}

func follow(ctx context.Context, c *client.Client) error {
	var cursor string
	return c.WatchHealth(ctx, nil, client.WatchOptions{Since: cursor, StartOver: true}, func(e client.Event) error {
		cursor = e.Cursor
		return nil
	})
}

func holdLease(ctx context.Context, c *client.Client) error {
	found, err := c.Registrations(ctx, model.RegistrationFilter{Cluster: "main", Service: "greeter"}, true)
	if err != nil {
		return err
	}
	for _, entry := range found.Entries {
		fmt.Println(entry.Address, *entry.Port)
	}
	return c.HoldLease(ctx, client.Lease{
		Input: func() model.RegisterServiceInput {
			return model.RegisterServiceInput{Name: "greeter", Address: "127.0.0.1", Port: 8001}
		},
		OnError:         func(err error) { log.Print(err) },
		RetryRefusedKey: true,
	})
}

func readFeed(ctx context.Context) error {
	conn, err := registration.Connect(registration.ConnectOptions{URL: "nats://127.0.0.1:4222", Token: "secret"})
	if err != nil {
		return err
	}
	defer conn.Close()
	stream := registration.NewStream(conn, registration.StreamOptions{ReportRefreshes: true})
	filter := model.RegistrationFilter{Service: "web"}
	found, err := registration.Lookup(ctx, stream, filter)
	if err != nil {
		return err
	}
	for _, entry := range found.Entries {
		fmt.Println(entry.Address, *entry.Port)
	}
	servers := map[string]*model.Entry{}
	err = registration.Watch(ctx, stream, filter, func(event registration.Event) error {
		switch event.Type {
		case registration.EventRegister, registration.EventRefresh:
			servers[event.Entry.Key] = event.Entry
		case registration.EventRemove, registration.EventWithdraw:
			delete(servers, event.Entry.Key)
		case registration.EventSynced:
			fmt.Println(len(servers), "servers")
		case registration.EventInterrupted:
			log.Print(event.Err)
		}
		return nil
	})
	if errors.Is(err, registration.ErrNoStream) || errors.Is(err, registration.ErrRecreated) {
		return readFeed(ctx)
	}
	return err
}
