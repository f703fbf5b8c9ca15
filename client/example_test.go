package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/agent"
	"github.com/muster-cloud/muster/agent/hollow"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/silence"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

// docs/api/graphql.md shows some of the functions up to TestExamples; internal/test/deptest compares them.

// connect reads MUSTER_SERVER, MUSTER_KEY or MUSTER_KEY_FILE, and MUSTER_CA, as the command line does.
func connect() (*client.Client, error) {
	return client.FromEnv()
}

// launch launches an instance and returns when it runs.
func launch(ctx context.Context, c *client.Client) (*client.Instance, error) {
	i, err := c.LaunchInstance(ctx, model.LaunchInstanceInput{
		Type:      model.Nano,
		Name:      "web",
		Command:   []string{"httpd", "-f", "-p", "8080"},
		Labels:    model.Map{"app": "web"},
		RequestID: "web-1", // a repeated call returns the same instance
	})
	if model.CodeOf(err) == model.NoCapacity {
		return nil, fmt.Errorf("add a node: %w", err)
	} else if err != nil {
		return nil, err
	}
	running := errors.New("running")
	err = c.WatchInstances(ctx, nil, client.WatchOptions{}, func(e client.Event) error {
		if e.Instance == nil || e.Instance.ID != i.ID {
			return nil
		}
		switch i = e.Instance; i.Status {
		case model.Running:
			return running // ends the watch
		case model.Failed:
			return errors.New(i.StatusReason)
		}
		return nil
	})
	if !errors.Is(err, running) {
		return nil, err
	}
	return i, nil
}

// list prints the instances of an application. The client fetches page after page.
func list(ctx context.Context, c *client.Client, app string) error {
	filter := &model.InstanceFilter{Labels: model.Map{"app": app}}
	for i, err := range c.AllInstances(ctx, filter) {
		if err != nil {
			return err
		}
		fmt.Println(i.ID, i.Name, i.Status)
	}
	return nil
}

// follow calls handle for every change of health, also across restarts of this program: it stores
// the cursor of the last event that was handled.
func follow(ctx context.Context, c *client.Client, file string, handle func(client.Event) error) error {
	cursor, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	o := client.WatchOptions{Since: string(cursor), StartOver: true}
	return c.WatchHealth(ctx, nil, o, func(e client.Event) error {
		if err := handle(e); err != nil || e.Cursor == "" {
			return err
		}
		return os.WriteFile(file, []byte(e.Cursor), 0o600)
	})
}

// removeNode removes a node. If the server refuses that for risks, a person decides.
func removeNode(ctx context.Context, c *client.Client, id string, agrees func(model.Warning) bool) error {
	_, err := c.RemoveNode(ctx, id)
	risks := model.RisksOf(err)
	if len(risks) == 0 {
		return err
	}
	for _, risk := range risks {
		if !agrees(risk) {
			return err
		}
		ctx = client.WithAcknowledge(ctx, risk.Risk)
	}
	_, err = c.RemoveNode(ctx, id)
	return err
}

func TestExamples(t *testing.T) {
	setEnvironment(t, map[string]string{"MUSTER_SERVER": cluster(t)})
	c, err := connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	i, err := launch(t.Context(), c)
	if err != nil || i.Status != model.Running || i.Name != "web" {
		t.Fatalf("launched %+v, %v", i, err)
	}
	if err := list(t.Context(), c, "web"); err != nil {
		t.Error(err)
	}
	file, stop := filepath.Join(t.TempDir(), "cursor"), errors.New("stop")
	err = follow(t.Context(), c, file, func(e client.Event) error {
		switch e.Type {
		case model.EventSynced:
			_, err := c.TerminateInstance(t.Context(), i.ID)
			return err
		case model.EventChange:
			return stop
		}
		return nil
	})
	if !errors.Is(err, stop) {
		t.Fatal(err)
	}
	err = follow(t.Context(), c, file, func(e client.Event) error {
		if e.Type != model.EventChange || e.ObjectID != string(i.ID) {
			t.Errorf("the watch resumes with %+v, want the change that was not handled", e)
		}
		return stop
	})
	if !errors.Is(err, stop) {
		t.Error(err)
	}
}

func TestExamples_RemoveANodeThatIsInUse(t *testing.T) {
	setEnvironment(t, map[string]string{"MUSTER_SERVER": cluster(t)})
	c, err := connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	instance, err := launch(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	node := string(instance.Node.ID)

	err = removeNode(t.Context(), c, node, func(model.Warning) bool { return false })
	if risks := model.RisksOf(err); len(risks) != 1 || risks[0].Code != model.WarnNodeInUse {
		t.Fatalf("without consent: error = %v, want the risk NODE_IN_USE", err)
	}
	if err := removeNode(t.Context(), c, node, func(model.Warning) bool { return true }); err != nil {
		t.Errorf("with consent: error = %v, want none", err)
	}
}

// cluster runs a server and a node whose instances exist in memory only, and returns the server's URL.
func cluster(t *testing.T) string {
	t.Helper()
	options := server.Options{
		DataDir: t.TempDir(), Listen: "127.0.0.1:0", Keyless: true, Logger: slog.New(slog.DiscardHandler),
		Feed: server.FeedOptions{Publish: "noop"},
	}
	silence.Ignore(&options.UnhealthyAfter, &options.PruneAfter)
	s, err := server.Open(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	registry, err := client.New(client.Options{URL: s.URL()})
	if err != nil {
		t.Fatal(err)
	}
	a, err := agent.New(agent.Options{
		Driver: hollow.New(hollow.Options{}), Registry: registry, StateDir: t.TempDir(), Listen: "127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 2)
	go func() { ended <- s.Run(context.Background()) }()
	go func() { ended <- a.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := errors.Join(<-ended, registry.Close(), s.Close(), <-ended); err != nil {
			t.Error(err)
		}
	})
	found := errors.New("found")
	err = registry.WatchNodes(t.Context(), nil, client.WatchOptions{}, func(e client.Event) error {
		if e.Node != nil && e.Node.Status == model.Healthy {
			return found
		}
		return nil
	})
	if !errors.Is(err, found) {
		t.Fatal(err)
	}
	return s.URL()
}
