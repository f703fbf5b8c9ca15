package access

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/joinhost"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/auth"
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
	host, err := joinhost.Find(ctx, cli, flags.host)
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
