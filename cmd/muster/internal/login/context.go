package login

import (
	"cmp"
	"context"
	"net/url"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// ChooseContextName returns the name for a new context: the requested one, or one derived from the host.
func ChooseContextName(s *kit.Config, server, wish string) (string, error) {
	if wish != "" {
		return wish, model.CheckName("--name", wish)
	}
	for _, c := range s.Contexts {
		if c.Server == server {
			return c.Name, checkOneRoute(s, server, c.SSH)
		}
	}
	u, err := url.Parse(server)
	if err != nil {
		return "", err
	}
	name := strings.Trim(strings.ReplaceAll(u.Hostname(), ":", "-"), "-")
	if s.Find(name) != nil {
		name += "-" + cmp.Or(u.Port(), u.User.Username(), u.Scheme)
	}
	if model.CheckName("name", name) != nil || s.Find(name) != nil {
		return "", exit.UsageError("no name for the context can be derived from the URL; give one with --name")
	}
	return name, nil
}

// checkOneRoute refuses a URL of ssh that may mean several machines.
func checkOneRoute(s *kit.Config, server string, options []string) error {
	if !remote.IsURL(server) {
		return nil
	}
	address, err := remote.ParseAddress(server)
	if err != nil {
		return err
	}
	for _, c := range s.Contexts {
		if c.Server == server && !remote.IsSameRoute(address, options, c.SSH) {
			return exit.UsageError("several contexts reach %s by different routes; choose one with --name", server)
		}
	}
	return nil
}

// TryKey verifies the key of a context by asking the server for its owner.
func TryKey(ctx context.Context, cli *kit.CLI, c kit.SavedContext) (*client.AccessKey, error) {
	t := &kit.Endpoint{URL: c.Server, Key: c.Key, KeySource: "this login"}
	cli.Endpoint = t
	if err := t.UseTunnel(&c); err != nil {
		return nil, err
	}
	cli.UseOtherMachines(t, &c, true)
	if err := t.OpenTunnel(ctx, cli); err != nil {
		return nil, err
	}
	if c.CA != "" {
		roots, err := auth.DecodeBundle([]byte(c.CA))
		if err != nil {
			return nil, exit.UsageError("the certificates to verify the server with cannot be read: %w", err)
		}
		t.Roots = roots
	}
	cli.WarnOfPlainText(t)
	api, err := client.New(t.ClientOptions(cli.Timeout))
	if err != nil {
		return nil, err
	}
	key, err := api.Whoami(ctx)
	if err == nil && key == nil {
		err = model.Errorf(model.Conflict,
			"%s requires no access key, so no login is needed; use it with --server", c.Server)
	}
	return key, err
}
