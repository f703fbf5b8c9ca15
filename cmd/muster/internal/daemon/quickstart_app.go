package daemon

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const (
	demoName = "web"
	// demoScript serves a page with $GREETING and the name of the replica, and fails without a greeting.
	demoScript = `[ -n "$GREETING" ] || { echo "GREETING is empty" >&2; exit 1; }; mkdir -p /tmp/www; ` +
		`echo "$GREETING from $(hostname)" >/tmp/www/index.html; httpd -f -p 8080 -h /tmp/www`
)

// reportApp waits for an app of two replicas and prints its address.
func (t *quickstart) reportApp(ctx context.Context) error {
	began, how := time.Now(), "is still here"
	o, err := t.api.App(ctx, demoName)
	switch {
	case model.CodeOf(err) == model.NotFound:
		var d *client.Deployment
		if d, err = t.api.DeployApp(ctx, t.demoApp()); err == nil {
			o, how = d.App, "deployed"
		}
	case err == nil && o.Desired == model.WantStopped:
		how = "started again"
		o, err = t.api.StartApp(ctx, o.ID)
	}
	if err != nil {
		return err
	}
	wait := await.AppWait{API: t.api, App: o}
	if err := wait.Run(ctx, startTimeout, func(*client.App) {}); err != nil {
		return err
	}
	services, err := t.api.AppServices(ctx, o.ID)
	at := ""
	if len(services) > 0 && len(services[0].Ports) > 0 {
		at = fmt.Sprintf(" at http://127.0.0.1:%d/", services[0].Ports[0].Port)
	}
	t.line("app", "%s %q %s: %s with %s%s (%s)", o.ID, o.Name, how, t.Painter()(string(wait.App.Status)),
		output.FormatCount(wait.App.ReadyReplicas, "replica"), at, took(began))
	return err
}

// demoApp returns the first deployment. Its times are short, so that people who try an update do not wait long.
func (t *quickstart) demoApp() model.DeployAppInput {
	// Neither the services of this cluster nor other clusters get the last port of its share soon.
	port := t.flags.server.PublishFrom + portsPerCluster - 1
	for tries := 1; tries < portsPerCluster && !canListen(net.JoinHostPort("", strconv.Itoa(port))); tries++ {
		port--
	}
	return model.DeployAppInput{
		Name: demoName, Replicas: new(2), Env: model.Map{"GREETING": "Hello"},
		AppSettings: model.AppSettings{
			Type: new(model.Nano), Command: []string{"sh", "-c", demoScript}, Port: new(8080),
			Publish:   &model.Published{Port: port, Protocol: model.TCP},
			Checks:    []model.Check{{Name: "page", Kind: model.HTTPCheck}},
			StableFor: new(time.Second), DrainFor: new(time.Second),
		},
	}
}

// reportAppCommands prints how to update the app, and how to deploy a release that fails.
func (t *quickstart) reportAppCommands() {
	for _, c := range [][2]string{{"update", "GREETING=Hi"}, {"break", "GREETING="}} {
		t.line(c[0], "%s%s deploy %s --env %s --wait%s", t.sudo(), t.Std.Program, demoName, c[1], t.serverFlag())
	}
}

// stopApps stops all apps, which would replace terminated instances.
func (t *quickstart) stopApps(ctx context.Context) error {
	apps, err := kit.Collect(t.api.AllApps(ctx, nil))
	for _, o := range apps {
		in := model.StopAppInput{ID: o.ID, InterruptMigration: true}
		if _, err := t.api.StopAppWith(ctx, in); err != nil && o.Desired != model.WantTerminated {
			return err
		}
	}
	return err
}

// FileDeployer deploys a Compose file on a server, whatever the shared flags and the context select.
type FileDeployer func(ctx context.Context, std kit.Std, server *kit.Endpoint, file string) (DeployedFile, error)

// DeployedFile is the project of a Compose file after its rollout.
type DeployedFile struct {
	Project   string
	Status    model.ProjectStatus
	Apps      []*client.App
	Addresses map[string][]string // by app
}

// reportProject deploys the Compose file of --up, and prints its first address.
func (t *quickstart) reportProject(ctx context.Context) error {
	began := time.Now()
	r, err := t.flags.deployFile(ctx, t.Std, t.devServer, t.flags.up)
	if err != nil {
		return err
	}
	var links []string
	for _, o := range r.Apps {
		if addresses := r.Addresses[o.Name]; len(addresses) > 0 {
			links = append(links, " at "+addresses[0])
		}
	}
	t.line("project", "%q from %s: %s with %s%s (%s)", r.Project, t.flags.up, t.Painter()(string(r.Status)),
		output.FormatCount(len(r.Apps), "app"), strings.Join(links, ","), took(began))
	return nil
}
