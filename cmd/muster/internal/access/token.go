package access

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/net/loopback"
	"github.com/muster-cloud/muster/model"
)

// TokenCommand returns `muster token`.
func TokenCommand(cli *kit.CLI) *cobra.Command {
	cli.SetCompletion("TOKEN", completeTokens)
	return kit.NewGroup("token", "Join tokens, with which machines join as nodes",
		tokenCreateCommand(cli), tokenListCommand(cli), tokenRevokeCommand(cli))
}

const tokenCreateLong = `Create a join token and print the command to run on the new machine. By default, one
machine can use the token, within an hour. If the server has TLS, the token pins its
certificate authority, so that no other machine can pose as the server.`

const tokenCreateExamples = `  muster token create
  muster token create --uses 20 --ttl 24h --label zone=a --host ops.example
  muster token create --server`

// RewriteServerFlag rewrites `token create --server`. With a URL after it, the flag names the server, as in all
// commands.
func RewriteServerFlag(args []string) []string {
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
	grants     []string
	server     bool
}

func tokenCreateCommand(cli *kit.CLI) *cobra.Command {
	var flags tokenFlags
	c := &cobra.Command{
		Use:         "create",
		Short:       "Create a join token and print the command to join",
		Long:        tokenCreateLong,
		Example:     tokenCreateExamples,
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE:        func(c *cobra.Command, _ []string) error { return createToken(c.Context(), cli, flags) },
	}
	f := c.Flags()
	f.DurationVar(&flags.ttl, "ttl", model.DefaultTokenTTL, "time until the token expires")
	f.IntVar(&flags.uses, "uses", 1, "number of machines that can join with the token")
	f.StringVar(&flags.role, "role", "", "`ROLE` of the new nodes; if unset, each agent's own setting")
	f.StringToStringVar(&flags.labels, "label", nil, "initial labels `KEY=VALUE` of the new nodes, separated by commas")
	f.StringArrayVar(&flags.grants, "grant", nil,
		"give the keys of the new nodes a `GRANT`, such as feed=CLUSTER/SERVICE; may be repeated")
	f.BoolVar(&flags.server, "for-server", false,
		"for another server, which gets all data and secrets; --server without a URL means the same")
	f.StringVar(&flags.host, "host", "",
		"`HOST` or HOST:PORT at which new machines reach the server; if unset, it is detected")
	return c
}

func createToken(ctx context.Context, cli *kit.CLI, flags tokenFlags) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	host, err := FindJoinHost(ctx, cli, flags.host)
	if err != nil {
		return err
	}
	asked, _ := url.Parse(api.URL()) // the client has parsed it
	made, err := api.CreateJoinToken(ctx, model.CreateJoinTokenInput{
		TTL: &flags.ttl, Uses: &flags.uses, Role: model.NodeRole(strings.ToUpper(flags.role)), Labels: flags.labels,
		Server: flags.server, Grants: flags.grants,
	})
	if err != nil {
		return err
	}
	if now, err := url.Parse(api.URL()); err == nil && flags.host == "" && now.Host != asked.Host {
		host = now.Host // the first server did not answer
	}
	kind, how, command := "machine", "as root", "muster agent --join"
	if flags.server {
		kind, how = "server", "with the other settings of this server"
		command = fmt.Sprintf("muster server --listen 0.0.0.0:%d --join-server", auth.DefaultPort)
	}
	if token := made.JoinToken; cli.Format == output.AsTable {
		cli.Notify("%s is valid until %s for %s; run this there, %s:",
			token.ID, token.ExpiresAt.Format(time.RFC3339), output.FormatCount(token.Uses, kind), how)
	}
	return cli.PrintResult(made, func(w io.Writer) { _, _ = fmt.Fprintf(w, "%s %s@%s\n", command, made.Text, host) })
}

// FindJoinHost returns the server's address for --join.
func FindJoinHost(ctx context.Context, cli *kit.CLI, wish string) (string, error) {
	if wish != "" {
		// Only the address is validated; the token does not exist yet.
		_, err := auth.ParseJoin(auth.JoinToken{ID: "t-0"}.Text() + "@" + wish)
		if err != nil {
			return "", exit.UsageError("--host: %w", err)
		}
		here := cli.Endpoint.Local
		if here != nil && here.Addr.Addr().Unmap().IsLoopback() && !loopback.IsURL("http://"+wish) {
			hostOfHere(cli, here.Addr) // says that other machines cannot join
		}
		return wish, nil
	}
	if cli.Endpoint.Local != nil {
		return hostOfHere(cli, cli.Endpoint.Local.Addr), nil
	}
	if tunnel := cli.Endpoint.Tunnel; tunnel != nil {
		name, _ := tunnel.HostName(ctx)
		cli.Notify("machines join without ssh, so the server needs MUSTER_LISTEN=0.0.0.0:%d in "+
			"/etc/default/muster-server, and that port open for them", auth.DefaultPort)
		return net.JoinHostPort(name, strconv.Itoa(auth.DefaultPort)), nil
	}
	u, err := url.Parse(cli.Endpoint.URL)
	if err != nil {
		return "", err
	}
	if kit.ServerPath(cli.Endpoint.URL) != "" {
		cli.Notify("machines cannot join through the proxy at %s; name the server's own address with --host", u.Host)
	} else if loopback.IsURL(cli.Endpoint.URL) {
		cli.Notify("other machines cannot reach %s; name an address that they reach with --host", u.Host)
	}
	if u.Port() == "" {
		u.Host += ":" + map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return u.Host, nil
}

// hostOfHere returns the address at which other machines reach a server on this machine.
func hostOfHere(cli *kit.CLI, listening netip.AddrPort) string {
	addr := listening.Addr().Unmap()
	switch {
	case addr.IsLoopback():
		cli.Notify(
			"other machines cannot join yet: the server listens on %s, which only this machine reaches. Start it with "+
				"--listen 0.0.0.0:%d "+
				"(MUSTER_LISTEN in /etc/default/muster-server), then create a token for them. The token below works "+
				"on this machine only", listening, listening.Port())
	case addr.IsUnspecified():
		others, err := OwnAddresses()
		if err != nil || len(others) == 0 {
			cli.Notify(
				"this machine has no address that other machines reach; name one with --host, for example of a router "+
					"that forwards port %d",
				listening.Port())
			return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), listening.Port()).String()
		}
		if len(others) > 1 {
			cli.Notify(
				"this machine has several addresses; if the new machine cannot reach %s, name another one with --host",
				others[0])
		}
		addr = others[0]
	}
	return netip.AddrPortFrom(addr, listening.Port()).String()
}

func tokenListCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List join tokens that have not expired", Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).JoinTokens,
				func(w io.Writer, tokens []client.JoinToken) { printTokens(w, tokens...) })
		},
	}
}

func printTokens(w io.Writer, tokens ...client.JoinToken) {
	t := &output.Table{Whole: []int{0}}
	t.AddRow("ID", "EXPIRES", "USED", "BY", "ROLE", "LABELS", "CREATED BY")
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
		if len(k.Grants) > 0 {
			role = cmp.Or(role, "node") + " with " + strings.Join(k.Grants, ",")
		}
		used := strconv.Itoa(len(k.Used)) + " of " + strconv.Itoa(k.Uses)
		t.AddRow(string(k.ID), k.ExpiresAt.Format(time.RFC3339), used,
			strings.Join(nodes, " "), role, output.FormatPairs(k.Labels), k.CreatedBy)
	}
	t.Print(w)
}

func tokenRevokeCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "revoke TOKEN",
		Short:       "Revoke a join token; nodes that joined with it stay",
		Args:        kit.ExactArgs(1, "a token's id, such as t-1"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).RevokeJoinToken, model.TokenID(args[0]),
				func(w io.Writer, revoked *client.JoinToken) { printTokens(w, *revoked) })
		},
	}
}

func completeTokens(
	ctx context.Context, cli *kit.CLI, _ *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	return kit.CompleteList(ctx, cli, prefix, (*client.Client).JoinTokens, func(t client.JoinToken) cobra.Completion {
		return cobra.CompletionWithDesc(string(t.ID), fmt.Sprintf("used %d of %d", len(t.Used), t.Uses))
	})
}
