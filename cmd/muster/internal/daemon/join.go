package daemon

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/protocol/removal"
	"github.com/muster-cloud/muster/model"
)

// agentClient returns the agent's client. It uses the node's credentials, joining first if necessary, or a given key.
func agentClient(cli *kit.CLI, c *cobra.Command, flags *agentFlags, log *slog.Logger) (*client.Client, error) {
	if err := flags.enrol(c.Context(), log); err != nil {
		return nil, err
	}
	if flags.credentials == nil {
		t, err := joinLocalServer(c.Context(), cli, flags, log)
		if err != nil {
			return nil, err
		}
		if flags.credentials == nil {
			o := t.ClientOptions(0)
			o.UserAgent = agentName()
			return client.New(o)
		}
	}
	flags.locator = &locator{
		servers:     cli.LocalServers,
		credentials: flags.credentials,
		log:         log,
		stateDir:    flags.stateDir,
	}
	if c.Flags().Changed("server") {
		flags.locator.server = cli.Server
		flags.otherServer = cli.ServerGiven && strings.TrimSuffix(cli.Server, "/") != flags.credentials.Server()
	}
	if flags.listenGiven {
		flags.locator.listen = flags.listen
	}
	return flags.locator.connect(flags.listen)
}

func agentName() string { return "muster-agent/" + buildversion.Current() }

// clientOf returns a client that uses a node's credentials.
func clientOf(c *credentials.Credentials, server string) (*client.Client, error) {
	o := client.Options{URL: server, Key: c.Key(), UserAgent: agentName()}
	if c.Secure() {
		o.Trust = c.Trust
	}
	return client.New(o)
}

// explain adds how to join again when the server rejects the node's key.
func (f *agentFlags) explain(err error) error {
	if removal.Is(err) {
		return removal.Errorf(model.CodeOf(err), "its cluster refuses this node: %w. To wipe it instead, "+
			"with its volumes and the private keys of domains, delete %s and reboot", err, f.stateDir)
	}
	const remedy = "muster agent --join TOKEN@HOST"
	if f.credentials == nil || model.CodeOf(err) != model.Unauthenticated || strings.Contains(err.Error(), remedy) {
		return err
	}
	return model.Errorf(model.Unauthenticated,
		"%w; to join that cluster with this machine and its instances, run muster token create with an ADMIN key, "+
			"then run here "+remedy, err)
}

// enrol loads the node's credentials. With --join, it joins first.
func (f *agentFlags) enrol(ctx context.Context, log *slog.Logger) (err error) {
	if f.join == "" {
		f.credentials, err = credentials.Open(f.stateDir)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}
	join, err := auth.ParseJoin(f.join)
	if err != nil {
		return err
	}
	f.credentials, err = credentials.Join(ctx, credentials.JoinOptions{
		StateDir: f.stateDir, Join: join, ID: model.NodeID(f.id), UserAgent: agentName(), Logger: log,
		Waiting: f.waiting,
	})
	return err
}
