package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

const (
	helloName = "hello"
	// startTimeout is the maximum time for each start of the agent, the instance and the service.
	startTimeout = 60 * time.Second
	// terminateTimeout is the maximum time for ending all instances.
	terminateTimeout = 60 * time.Second
	// linkTTL is the lifetime of the sign-in links.
	linkTTL = time.Hour
)

// report prints what was started and what to try next. A failure is printed too, and does not end the command.
func (t *quickstart) report(ctx context.Context) {
	t.print("\nmuster %s: a small cloud on this machine\n", buildversion.Current())
	t.reportLinks(ctx)
	if tunnel := t.tunnel(); tunnel != "" {
		t.line("", "for a browser on another machine, first run there: %s", tunnel)
	}
	t.line("server", "%s, data in %s", t.url, t.flags.dir)
	t.reportAPI()
	if t.agentErr != nil {
		t.line("agent", "not started, so no instance can be launched: %s", output.OneLine(t.agentErr.Error()))
	} else if err := t.reportAgent(ctx); err != nil && ctx.Err() == nil {
		t.line("trouble", "%s", output.OneLine(err.Error()))
	}
	if ctx.Err() != nil {
		return
	}
	t.print("")
	if t.flags.deploy && t.agentErr == nil && t.simulated == nil {
		t.reportAppCommands()
	}
	title := "try"
	for _, command := range t.commands() {
		t.line(title, "%s%s %s%s", t.sudo(), t.Std.Program, command, t.serverFlag())
		title = ""
	}
	t.print("\nCtrl-C stops it. %s\n", t.exitNote())
}

// reportLinks prints the links to the playground and the console. If the server requires a key, each signs in once.
func (t *quickstart) reportLinks(ctx context.Context) {
	playground, console := t.signIn(ctx), t.signIn(ctx)
	if playground == nil || console == nil {
		t.line("playground", "%s/playground/", t.url)
		t.line("console", "%s/", t.url)
		return
	}
	t.line("playground", "%s%s", t.url, playground.Path)
	t.line("console", "%s%s", t.url, console.ConsolePath)
	t.line("", "each link signs in once, within %s; the commands playground and console print new ones",
		phrase.ShortDuration(linkTTL.String()))
}

// signIn returns nil if the server needs no sign-in or refuses it. The page then says how to sign in.
func (t *quickstart) signIn(ctx context.Context) *client.SignIn {
	if t.devServer.Key == "" {
		return nil
	}
	signIn, err := t.api.CreateSignIn(ctx, linkTTL)
	if err != nil {
		return nil
	}
	return signIn
}

func (t *quickstart) reportAPI() {
	if t.devServer.Key == "" {
		t.line("GraphQL", "%s/graphql", t.url)
		return
	}
	t.line("GraphQL", "%s/graphql, key in %s", t.url, server.AdminKeyFile(t.flags.server.DataDir))
}

// tunnel returns the command that makes a link to this machine's loopback address work on another machine.
func (t *quickstart) tunnel() string {
	u, err := url.Parse(t.url)
	if err != nil || !loopback.IsURL(t.url) {
		return ""
	}
	env := func(name string) string {
		value, _ := t.Std.LookupEnv(name)
		return value
	}
	host, _ := os.Hostname()
	if ends := strings.Fields(env("SSH_CONNECTION")); len(ends) == 4 { // the address and port of client and server
		if host = ends[2]; ends[3] != "22" {
			host += " -p " + ends[3]
		}
	}
	return fmt.Sprintf("ssh -L %s:%s %s@%s", u.Port(), u.Host, cmp.Or(env("SUDO_USER"), env("USER"), "root"), host)
}

// sudo returns the prefix for the printed commands. They need root because root owns the access key.
func (t *quickstart) sudo() string {
	if user, _ := t.Std.LookupEnv("SUDO_USER"); user != "" && os.Geteuid() == 0 {
		return "sudo "
	}
	return ""
}

// commands returns suggestions to try.
func (t *quickstart) commands() []string {
	if t.agentErr != nil {
		return []string{"node list", "instance list", "watch"}
	}
	return []string{"instance list", "instance launch --type MICRO --wait", "watch"}
}

func (t *quickstart) exitNote() string {
	switch {
	case t.simulated != nil:
		return "The simulated node and its instances are removed on exit; other data is kept."
	case t.flags.ephemeral:
		return "All instances are terminated on exit."
	case t.agentErr != nil:
		return "The data is kept."
	}
	return "Instances continue to run, and the next start manages them; --ephemeral (EPHEMERAL=1) terminates them."
}

// reportAgent waits for the agent. With --launch, it also launches the first instance and its service, with --deploy
// the first app, and with --up a project.
func (t *quickstart) reportAgent(ctx context.Context) error {
	if t.simulated != nil {
		return t.reportSimulatedNode(ctx)
	}
	if t.imageErr != nil {
		t.line("image", "none: %s", output.OneLine(t.imageErr.Error()))
	}
	node, err := t.awaitNode(ctx)
	if err != nil {
		return err
	}
	t.line("agent", "%s is %s: %d CPUs and %d MiB for instances",
		node.ID, t.Painter()(string(node.Status)), node.CPUCount, node.MemoryMB)
	if t.flags.launch {
		if err := t.reportInstance(ctx); err != nil {
			return err
		}
	}
	if t.flags.deploy {
		if err := t.reportApp(ctx); err != nil {
			return err
		}
	}
	if t.flags.up != "" {
		return t.reportProject(ctx)
	}
	return nil
}

// awaitNode waits until the agent has registered the node in this run. Each registration is a change.
func (t *quickstart) awaitNode(ctx context.Context) (node *client.Node, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case since := <-t.cursor:
		err = t.api.WatchNodes(ctx, nil, client.WatchOptions{Since: since}, func(e client.Event) error {
			if e.Type == model.EventChange && e.Node != nil && e.Node.Status == model.Healthy {
				node = e.Node
				return kit.ErrDecided
			}
			return nil
		})
	}
	if errors.Is(err, kit.ErrDecided) {
		return node, nil
	}
	return nil, fmt.Errorf(
		"the agent did not register within %s (%w); start again with --log-level debug to see the cause",
		startTimeout, err)
}

// reportInstance waits for the first instance and prints it.
func (t *quickstart) reportInstance(ctx context.Context) error {
	began := time.Now()
	i, how, err := t.ensureInstance(ctx)
	if err != nil {
		return err
	}
	if i, err = t.awaitRunning(ctx, i); err != nil {
		return err
	}
	t.line("instance", "%s %q %s: %s at %s, %s %d%% of a core, %d MiB (%s)",
		i.ID, i.Name, how, t.Painter()(string(i.Status)), i.Addr, i.Type, i.CPULimit, i.MemLimitMB, took(began))
	return t.reportService(ctx, i)
}

func (t *quickstart) awaitRunning(ctx context.Context, i *client.Instance) (*client.Instance, error) {
	wait := &await.InstanceWait{Goal: await.InstanceRunning, Timeout: startTimeout}
	return await.Instance(ctx, t.api, i, wait, func(*client.Instance) {})
}

// ensureInstance returns the instance of an earlier run, restarted if necessary, or launches a new one.
func (t *quickstart) ensureInstance(ctx context.Context) (i *client.Instance, how string, err error) {
	name := helloName
	for i, err := range t.api.AllInstances(ctx, &model.InstanceFilter{Name: &name}) {
		if err != nil {
			return nil, "", err
		}
		switch i.Status {
		case model.Running, model.Provisioning, model.Pending:
			return i, "is still here", nil
		case model.Stopped, model.Failed:
			i, err := t.api.StartInstance(ctx, i.ID)
			return i, "started again", err
		}
	}
	i, err = t.api.LaunchInstance(ctx, model.LaunchInstanceInput{
		Type: model.Nano, Name: helloName, Image: image.Minimal,
	})
	return i, "launched", err
}

// endInstances terminates all instances if --ephemeral is set. It returns a summary.
func (t *quickstart) endInstances(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, terminateTimeout)
	defer cancel()
	if t.flags.ephemeral {
		if err := t.stopApps(ctx); err != nil {
			return "", err
		}
	}
	instances, err := t.liveInstances(ctx)
	if err != nil {
		return "", err
	}
	if !t.flags.ephemeral {
		return fmt.Sprintf("%s kept, data in %s", output.FormatCount(len(instances), "instance"), t.flags.dir), nil
	}
	instances = t.withoutProtected(instances)
	for _, i := range instances {
		if _, err := t.api.TerminateInstance(ctx, i.ID); err != nil {
			return "", err
		}
	}
	if t.agentErr != nil || t.simulated != nil && len(instances) > 0 {
		return fmt.Sprintf("%s will be terminated once their agents run, data in %s",
			output.FormatCount(len(instances), "instance"), t.flags.dir), nil
	}
	for _, i := range instances {
		wait := &await.InstanceWait{Goal: await.InstanceTerminated, Timeout: terminateTimeout}
		_, err := await.Instance(ctx, t.api, i, wait, func(*client.Instance) {})
		if err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%s terminated, data in %s", output.FormatCount(len(instances), "instance"), t.flags.dir), nil
}

// withoutProtected returns the instances that can be terminated, and names the others.
func (t *quickstart) withoutProtected(instances []*client.Instance) (unprotected []*client.Instance) {
	for _, i := range instances {
		if i.Protected {
			t.line("instance", "%s %q is protected, and stays %s", i.ID, i.Name, i.Status)
			continue
		}
		unprotected = append(unprotected, i)
	}
	return unprotected
}

// liveInstances returns the instances that are not terminated.
func (t *quickstart) liveInstances(ctx context.Context) ([]*client.Instance, error) {
	all, err := kit.Collect(t.api.AllInstances(ctx, nil))
	return slices.DeleteFunc(all, func(i *client.Instance) bool { return i.Status == model.Terminated }), err
}

// serverFlag returns the flag that leads the printed commands to this server, whatever context is current.
func (t *quickstart) serverFlag() string { return " --server " + t.url }

func (t *quickstart) print(format string, args ...any) {
	_, _ = fmt.Fprintf(t.Std.Out, format+"\n", args...)
}

func (t *quickstart) line(title, format string, args ...any) {
	t.print("  %-10s %s", title, fmt.Sprintf(format, args...))
}

func took(since time.Time) string { return time.Since(since).Round(10 * time.Millisecond).String() }
