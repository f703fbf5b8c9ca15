package cli

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

func (a *app) tokenCommand() *cobra.Command {
	return group("token", "Join tokens, with which machines join as nodes",
		a.tokenCreateCommand(), a.tokenListCommand(), a.tokenRevokeCommand())
}

const tokenCreateLong = `Create a join token and print the command to run on the new machine. By default, one
machine can use the token, within an hour. If the server has TLS, the token pins its
certificate authority, so that no other machine can pose as the server.`

const tokenCreateExamples = `  muster token create
  muster token create --uses 20 --ttl 24h --label zone=a --host ops.example
  muster token create --server`

// spellForServer rewrites `token create --server`. With a URL after it, the flag names the server, as in all commands.
func spellForServer(args []string) []string {
	create := slices.Index(args, "create")
	if create < 1 || args[create-1] != "token" || slices.Contains(args[:create], "--") {
		return args
	}
	args = slices.Clone(args)
	for k := create + 1; k < len(args); k++ {
		if args[k] == "--server" && (k+1 == len(args) || strings.HasPrefix(args[k+1], "-")) {
			args[k] = "--for-server"
		}
	}
	return args
}

type tokenFlags struct {
	ttl        time.Duration
	uses       int
	role, host string
	labels     map[string]string
	server     bool
}

func (a *app) tokenCreateCommand() *cobra.Command {
	var flags tokenFlags
	c := &cobra.Command{
		Use:     "create",
		Short:   "Create a join token and print the command to join",
		Long:    tokenCreateLong,
		Example: tokenCreateExamples,
		Args:    exactly(0, "no arguments"),
		RunE:    func(c *cobra.Command, _ []string) error { return a.createToken(c.Context(), flags) },
	}
	f := c.Flags()
	f.DurationVar(&flags.ttl, "ttl", model.DefaultTokenTTL, "time until the token expires")
	f.IntVar(&flags.uses, "uses", 1, "number of machines that can join with the token")
	f.StringVar(&flags.role, "role", "", "`ROLE` of the new nodes; if unset, each agent's own setting")
	f.StringToStringVar(&flags.labels, "label", nil, "initial labels `KEY=VALUE` of the new nodes, separated by commas")
	f.BoolVar(&flags.server, "for-server", false,
		"for another server, which gets all data and secrets; --server without a URL means the same")
	f.StringVar(&flags.host, "host", "",
		"`HOST` or HOST:PORT at which new machines reach the server; if unset, it is detected")
	return c
}

func (a *app) createToken(ctx context.Context, flags tokenFlags) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	host, err := a.joinHost(flags.host)
	if err != nil {
		return err
	}
	asked, _ := url.Parse(api.URL()) // the client has parsed it
	made, err := api.CreateJoinToken(ctx, model.CreateJoinTokenInput{
		TTL: &flags.ttl, Uses: &flags.uses, Role: model.NodeRole(strings.ToUpper(flags.role)), Labels: flags.labels,
		Server: flags.server,
	})
	if err != nil {
		return err
	}
	if now, err := url.Parse(api.URL()); err == nil && flags.host == "" && now.Host != asked.Host {
		host = now.Host // the first server did not answer
	}
	if flags.server {
		return a.printServerToken(made, host)
	}
	if a.format == formatTable {
		a.say(
			"%s is valid until %s for %s; run this there, as root:",
			made.JoinToken.ID, made.JoinToken.ExpiresAt.Format(time.RFC3339), counted(made.JoinToken.Uses, "machine"))
	}
	return a.write(made, func(w io.Writer) { _, _ = fmt.Fprintf(w, "muster agent --join %s@%s\n", made.Text, host) })
}

func (a *app) printServerToken(made *client.CreatedToken, host string) error {
	if a.format == formatTable {
		a.say("%s is valid until %s for %s; run this there, with the other settings of this server:", made.JoinToken.ID,
			made.JoinToken.ExpiresAt.Format(time.RFC3339), counted(made.JoinToken.Uses, "server"))
	}
	return a.write(made, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "muster server --listen 0.0.0.0:%d --join-server %s@%s\n",
			auth.DefaultPort, made.Text, host)
	})
}

// joinHost returns the server's address for --join.
func (a *app) joinHost(wish string) (string, error) {
	if wish != "" {
		// Only the address is validated; the token does not exist yet.
		_, err := auth.ParseJoin(auth.JoinToken{ID: "t-0"}.Text() + "@" + wish)
		if err != nil {
			return "", usageError("--host: %w", err)
		}
		here := a.endpoint.local
		if here != nil && here.Addr.Addr().Unmap().IsLoopback() && !isLoopback("http://"+wish) {
			a.hostOfHere(here.Addr) // says that other machines cannot join
		}
		return wish, nil
	}
	if a.endpoint.local != nil {
		return a.hostOfHere(a.endpoint.local.Addr), nil
	}
	u, err := url.Parse(a.endpoint.url)
	if err != nil {
		return "", err
	}
	if serverPath(a.endpoint.url) != "" {
		a.say("machines cannot join through the proxy at %s; name the server's own address with --host", u.Host)
	} else if isLoopback(a.endpoint.url) {
		a.say("other machines cannot reach %s; name an address that they reach with --host", u.Host)
	}
	if u.Port() == "" {
		u.Host += ":" + map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return u.Host, nil
}

// hostOfHere returns the address at which other machines reach a server on this machine.
func (a *app) hostOfHere(listening netip.AddrPort) string {
	addr := listening.Addr().Unmap()
	switch {
	case addr.IsLoopback():
		a.say(
			"other machines cannot join yet: the server listens on %s, which only this machine reaches. Start it with "+
				"--listen 0.0.0.0:%d "+
				"(MUSTER_LISTEN in /etc/default/muster-server), then create a token for them. The token below works "+
				"on this machine only", listening, listening.Port())
	case addr.IsUnspecified():
		others, err := network.HostAddresses()
		if err != nil || len(others) == 0 {
			a.say(
				"this machine has no address that other machines reach; name one with --host, for example of a router "+
					"that forwards port %d",
				listening.Port())
			return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), listening.Port()).String()
		}
		if len(others) > 1 {
			a.say(
				"this machine has several addresses; if the new machine cannot reach %s, name another one with --host",
				others[0])
		}
		addr = others[0]
	}
	return netip.AddrPortFrom(addr, listening.Port()).String()
}

func (a *app) tokenListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List join tokens that have not expired", Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			tokens, err := api.JoinTokens(c.Context())
			if err != nil {
				return err
			}
			return a.write(tokens, func(w io.Writer) { printTokens(w, tokens...) })
		},
	}
}

func printTokens(w io.Writer, tokens ...client.JoinToken) {
	t := &table{whole: []int{0}}
	t.add("ID", "EXPIRES", "USED", "BY", "ROLE", "LABELS", "CREATED BY")
	for _, k := range tokens {
		role, nodes := "", []string{}
		if k.Role != nil {
			role = string(*k.Role)
		}
		if k.Server {
			role = "server"
		}
		for _, use := range k.Used {
			nodes = append(nodes, string(use.NodeID))
		}
		used := strconv.Itoa(len(k.Used)) + " of " + strconv.Itoa(k.Uses)
		t.add(string(k.ID), k.ExpiresAt.Format(time.RFC3339), used,
			strings.Join(nodes, " "), role, pairs(k.Labels), k.CreatedBy)
	}
	t.print(w)
}

func (a *app) tokenRevokeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "revoke TOKEN",
		Short: "Revoke a join token; nodes that joined with it stay",
		Args:  exactly(1, "a token's id, such as t-1"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			revoked, err := api.RevokeJoinToken(c.Context(), model.TokenID(args[0]))
			if err != nil {
				return err
			}
			return a.write(revoked, func(w io.Writer) { printTokens(w, *revoked) })
		},
	}
}
