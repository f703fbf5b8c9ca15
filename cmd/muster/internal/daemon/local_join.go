package daemon

import (
	"context"
	"log/slog"
	"time"

	"github.com/muster-cloud/muster/agent/credentials"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

const (
	// localTokenTTL is the lifetime of the join token for a node on the server's own machine.
	localTokenTTL = 5 * time.Minute
	// maxRetryPause is the longest pause between attempts to reach the server.
	maxRetryPause = 5 * time.Second
)

// joinLocalServer joins a node without credentials to the server on its own machine, using that server's ADMIN key. If
// a key was given, or the server requires none, the node uses that and does not join. It retries until the server
// answers.
func joinLocalServer(ctx context.Context, cli *kit.CLI, f *agentFlags, log *slog.Logger) (*kit.Endpoint, error) {
	server, _ := cli.Std.LookupEnv(kit.VariableOf("server"))
	refused, level := false, slog.LevelWarn
	retry := delay.Backoff{First: 250 * time.Millisecond, Max: maxRetryPause}
	for {
		pause := retry.Next()
		t := &kit.Endpoint{URL: cli.Server, Named: cli.ServerGiven || server != ""}
		err := cli.FindCredentials(t, nil)
		switch {
		case err != nil || t.Key != "" && !t.IsAdminKey:
			return t, err
		case t.IsAdminKey:
			err = f.joinWithNewToken(ctx, t, log)
		default:
			err = checkAdmission(ctx, t)
		}
		switch code := model.CodeOf(err); {
		case err == nil, code != model.Unavailable && code != model.Unauthenticated:
			return t, err
		case code == model.Unauthenticated && refused: // retried once: a server announces itself before it answers
			return t, notJoined(t, err)
		default:
			refused = code == model.Unauthenticated
		}
		if refused {
			continue
		}
		select {
		case f.waiting <- struct{}{}:
		default:
		}
		log.Log(ctx, level, "the server on this machine does not answer yet; to join another server, run muster agent "+
			"--join TOKEN@HOST with a token from muster token create", "server", t.URL, "err", err)
		level = slog.LevelDebug // warn only once
		if !delay.Sleep(ctx, pause) {
			return t, ctx.Err()
		}
	}
}

func notJoined(t *kit.Endpoint, err error) error {
	if t.IsAdminKey {
		return t.ExplainRefusal(err)
	}
	return model.Errorf(model.Unauthenticated,
		"%s requires an access key, and this node has none; run muster token create with an ADMIN key, then muster "+
			"agent --join TOKEN@HOST here", t.URL)
}

// checkAdmission returns nil if the server requires no access key.
func checkAdmission(ctx context.Context, t *kit.Endpoint) error {
	o := t.ClientOptions(0)
	o.Tries = 1
	api, err := client.New(o)
	if err != nil {
		return err
	}
	defer func() { _ = api.Close() }()
	_, err = api.ServerInfo(ctx)
	return err
}

// joinWithNewToken creates a join token on the local server and joins with it.
func (f *agentFlags) joinWithNewToken(ctx context.Context, t *kit.Endpoint, log *slog.Logger) error {
	api, err := client.New(t.ClientOptions(0))
	if err != nil {
		return err
	}
	defer func() { _ = api.Close() }()
	ttl := localTokenTTL
	made, err := api.CreateJoinToken(ctx, model.CreateJoinTokenInput{TTL: &ttl})
	if err != nil {
		return err
	}
	token, err := auth.ParseJoinToken(made.Text)
	if err != nil {
		return err
	}
	f.credentials, err = credentials.Join(ctx, credentials.JoinOptions{
		StateDir: f.stateDir,
		Join:     auth.Join{Token: token, Host: t.Local.ReachAt.Addr().String(), Port: int(t.Local.ReachAt.Port())},
		ID:       model.NodeID(f.id), UserAgent: agentName(), Logger: log, Waiting: f.waiting,
	})
	if err != nil {
		_, _ = api.RevokeJoinToken(context.WithoutCancel(ctx), made.JoinToken.ID) // if this fails, the token expires
		return err
	}
	return f.credentials.MarkLocal()
}

// isOfAnother reports whether the node belongs to another cluster than the server.
func isOfAnother(c *credentials.Credentials, s local.Server) bool {
	return c.Cluster() != "" && s.Cluster != "" && c.Cluster() != s.Cluster
}
