package access

import (
	"context"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/model"
)

// KeyCommand returns `muster key`.
func KeyCommand(cli *kit.CLI) *cobra.Command {
	c := kit.NewGroup("key", "Access keys for people and programs",
		keyCreateCommand(cli), keyListCommand(cli), keyGrantCommand(cli), keyRevokeCommand(cli), keyRotateCommand(cli))
	cli.SetCompletion("KEY", completeKeys)
	cli.SetCompletionIn(c, "ROLE",
		kit.CompleteWords(model.Viewer, model.Deployer, model.Operator, model.Admin, model.NodeAgent, model.Registrar))
	return c
}

const keyCreateLong = `Create an access key. Its role determines what it may do:

    VIEWER      read everything except keys, the audit log and the arguments of commands
    OPERATOR    also deploy apps and run any command in instances, which amounts to root on every node
    ADMIN       everything
    DEPLOYER    deploy and operate only the project in --project, and be root on no node
    NODE        work as the agent of the nodes in --node; machines that join get such a key by themselves
    REGISTRAR   publish entries in the discovery feed, for --cluster and --service

--node, --cluster and --service limit the key; in a pattern, * matches any characters.
The key is printed once on standard output and cannot be shown again.`

const keyCreateExamples = `  (umask 077; muster key create ci --project shop --grant host=shop.example >ci.key)
  muster key create lab --role OPERATOR --node 'lab-*'`

func keyCreateCommand(cli *kit.CLI) *cobra.Command {
	var role string
	var scope model.KeyScope
	var expires time.Duration
	c := &cobra.Command{
		Use:         "create NAME",
		Short:       "Create an access key",
		Long:        keyCreateLong,
		Example:     keyCreateExamples,
		Args:        kit.ExactArgs(1, "a name for the key"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in := model.CreateAccessKeyInput{Name: args[0], Role: model.Role(strings.ToUpper(role))}
			if c.Flags().Changed("project") && !c.Flags().Changed("role") {
				in.Role = model.Deployer
			}
			if c.Flags().Changed("project") && scope.Project == "" { // as from a variable that is not set
				return model.InvalidField("project", "it is empty; name the project of the key")
			}
			if !reflect.ValueOf(scope).IsZero() { // also for --node "", whose empty list Validate refuses
				in.Scope = &scope
			}
			if c.Flags().Changed("expires") {
				at := time.Now().Add(expires)
				in.ExpiresAt = &at
			}
			if err := in.Validate(time.Now()); err != nil {
				return err
			}
			return createKey(c.Context(), cli, in)
		},
	}
	f := c.Flags()
	f.StringVar(&role, "role", string(model.Viewer), "`ROLE` of the key")
	f.StringVar(&scope.Project, "project", "", "make it a DEPLOYER key for `PROJECT`, which need not exist yet")
	f.StringArrayVar(&scope.Grants, "grant", nil,
		"give a DEPLOYER or NODE key a `GRANT`, as muster key grant does; may be repeated")
	f.StringSliceVar(&scope.Nodes, "node", nil,
		"limit the key to nodes that match `PATTERN`, and their instances; may be repeated")
	f.StringSliceVar(&scope.Clusters, "cluster", nil,
		"limit a REGISTRAR key to clusters that match `PATTERN`; may be repeated")
	f.StringSliceVar(&scope.Services, "service", nil,
		"limit a REGISTRAR key to services that match `PATTERN`; may be repeated")
	f.DurationVar(&expires, "expires", 0, "time until the key expires; if unset, it does not expire")
	return c
}

func createKey(ctx context.Context, cli *kit.CLI, in model.CreateAccessKeyInput) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	made, err := api.CreateAccessKey(ctx, in)
	if err != nil {
		return err
	}
	if made.Text == nil {
		return model.Errorf(model.Internal,
			"the server created %s but did not return its text; rotate or revoke it", made.AccessKey.ID)
	}
	if scope := made.AccessKey.Scope; scope.Project != "" && cli.Format == output.AsTable {
		cli.Notify("the key is for %s", output.OneLine(scopeText(scope)))
	}
	warnOfGrants(ctx, cli, api, made.AccessKey.Scope)
	return writeSecret(cli, made, made.AccessKey, *made.Text)
}

// writeSecret prints only the key on standard output, for use in pipes, and its description on standard error.
func writeSecret(cli *kit.CLI, value any, k *client.AccessKey, text string) error {
	if cli.Format == output.AsTable {
		cli.Notify("%s (%s, %s); the key is shown only once:", k.ID, output.OneLine(k.Name), k.Role)
	}
	return cli.PrintResult(value, func(w io.Writer) { _, _ = fmt.Fprintln(w, text) })
}

func keyListCommand(cli *kit.CLI) *cobra.Command {
	var every bool
	c := &cobra.Command{
		Use: "list", Short: "List access keys", Args: kit.ExactArgs(0, "no arguments"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			keys, err := kit.Collect(api.AllAccessKeys(c.Context()))
			if err != nil {
				return err
			}
			if !every {
				keys = slices.DeleteFunc(keys, func(k *client.AccessKey) bool { return k.Status != model.KeyActive })
			}
			return cli.PrintResult(keys, func(w io.Writer) { printKeys(cli, w, keys...) })
		}),
	}
	c.Flags().BoolVar(&every, "all", false, "include keys that were revoked or have expired")
	return c
}

func printKeys(cli *kit.CLI, w io.Writer, keys ...*client.AccessKey) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1}}
	t.AddRow("ID", "NAME", "ROLE", "STATUS", "FOR", "EXPIRES", "LAST USED", "CREATED BY")
	for _, k := range keys {
		t.AddRow(string(k.ID), k.Name, string(k.Role), string(k.Status), scopeText(k.Scope),
			output.FormatOptionalTime(k.ExpiresAt), output.FormatSince(time.Now(), k.LastUsedAt), k.CreatedBy)
	}
	t.Print(w)
}

// scopeText describes the limits of a key.
func scopeText(s model.KeyScope) string {
	var parts []string
	if s.Project != "" {
		parts = append(parts, "project "+s.Project)
	}
	for _, limit := range []struct {
		what     string
		patterns []string
	}{{"nodes", s.Nodes}, {"clusters", s.Clusters}, {"services", s.Services}, {"grants", s.Grants}} {
		if len(limit.patterns) > 0 {
			parts = append(parts, limit.what+" "+strings.Join(limit.patterns, ","))
		}
	}
	return strings.Join(parts, "; ")
}

func keyRevokeCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "revoke KEY", Short: "Revoke an access key", Args: kit.ExactArgs(1, "a key's id or name"),
		Long: "Revoke an access key permanently. Its open connections are closed at once.",
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).RevokeAccessKey, model.KeyID(args[0]),
				func(w io.Writer, k *client.AccessKey) { printKeys(cli, w, k) })
		},
	}
}

const keyRotateLong = `Give an access key a new secret. The old secret stays valid for --overlap, so that its
users can switch. Without --overlap it expires at once, and connections that use it are
closed.

The new key is printed once on standard output. If this command itself uses the key,
from a context or as the ADMIN key of the server on this machine, the saved copy is
replaced too.`

func keyRotateCommand(cli *kit.CLI) *cobra.Command {
	var overlap time.Duration
	c := &cobra.Command{
		Use: "rotate KEY", Short: "Give an access key a new secret",
		Long: keyRotateLong, Args: kit.ExactArgs(1, "a key's id or name"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return rotateKey(c.Context(), cli, model.KeyID(args[0]), overlap)
		},
	}
	c.Flags().DurationVar(&overlap, "overlap", 0, "time that the old secret stays valid")
	return c
}

func rotateKey(ctx context.Context, cli *kit.CLI, id model.KeyID, overlap time.Duration) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	rotated, err := api.RotateAccessKey(ctx, id, overlap)
	if err != nil {
		return err
	}
	// Print the key first, because saving it may fail.
	if err := writeSecret(cli, rotated, rotated.AccessKey, rotated.Text); err != nil {
		return err
	}
	return replaceOwn(cli, rotated.AccessKey.ID, rotated.Text)
}

// replaceOwn saves a rotated key where this command found the old one.
func replaceOwn(cli *kit.CLI, id model.KeyID, text string) error {
	own, err := auth.ParseKey(cli.Endpoint.Key)
	if err != nil || own.ID != string(id) {
		return nil
	}
	if cli.Endpoint.ReplaceKey == nil {
		cli.Notify("this command uses the old key, from %s: replace it there", cli.Endpoint.KeySource)
		return nil
	}
	if err := cli.Endpoint.ReplaceKey(text); err != nil {
		return fmt.Errorf("the new key could not be saved in %s, which has the old one: %w",
			cli.Endpoint.KeySource, err)
	}
	cli.Notify("the key in %s was replaced", cli.Endpoint.KeySource)
	return nil
}

// WhoamiCommand returns `muster whoami`.
func WhoamiCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "whoami",
		Short: "Show which access key muster uses, and where it comes from",
		Args:  kit.ExactArgs(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).Whoami,
				func(w io.Writer, k *client.AccessKey) { printWhoami(cli, w, k) })
		},
	}
}

func printWhoami(cli *kit.CLI, w io.Writer, k *client.AccessKey) {
	if k == nil {
		_, _ = fmt.Fprintf(w, "%s requires no access key\n", output.Redact(cli.Endpoint.URL))
		return
	}
	output.PrintFields(
		w, cli.Painter(), "server", output.Redact(cli.Endpoint.URL), "key", string(k.ID), "name", k.Name,
		"role", string(k.Role), "for", scopeText(k.Scope), "expires", output.FormatOptionalTime(k.ExpiresAt),
		"from", cli.Endpoint.KeySource,
	)
}

// completeKeys suggests the access keys that the command accepts.
func completeKeys(
	ctx context.Context, cli *kit.CLI, c *cobra.Command, prefix string,
) ([]cobra.Completion, cobra.ShellCompDirective) {
	var names kit.SuggestedNames
	ids, directive := kit.CompleteObjects(ctx, cli, prefix, (*client.Client).AllAccessKeys,
		func(k *client.AccessKey) cobra.Completion {
			if k.Status != model.KeyActive && c.Name() != "audit" {
				return ""
			}
			if k.Status == model.KeyActive {
				names.Add(k.Name, string(k.ID))
			}
			return cobra.CompletionWithDesc(string(k.ID), output.OneLine(k.Name+", "+string(k.Role)))
		})
	return names.AppendTo(ids), directive
}
