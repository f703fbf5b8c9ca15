package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

func (a *app) keyCommand() *cobra.Command {
	return group("key", "Access keys for people and programs",
		a.keyCreateCommand(), a.keyListCommand(), a.keyRevokeCommand(), a.keyRotateCommand())
}

const keyCreateLong = `Create an access key. Its role determines what it may do:

    VIEWER      read everything except keys and the audit
    OPERATOR    also launch and stop instances, and cordon nodes
    ADMIN       everything
    NODE        work as the agent of the nodes in --node; machines that join get such a key by themselves
    REGISTRAR   publish entries in the discovery feed, for --cluster and --service

--node, --cluster and --service limit the key; in a pattern, * matches any characters.
The key is printed once on standard output and cannot be shown again.`

const keyCreateExamples = `  (umask 077; muster key create ci --role OPERATOR --expires 2160h >ci.key)
  muster key create lab --role OPERATOR --node 'lab-*'`

func (a *app) keyCreateCommand() *cobra.Command {
	var role string
	var scope model.KeyScope
	var expires time.Duration
	c := &cobra.Command{
		Use:     "create NAME",
		Short:   "Create an access key",
		Long:    keyCreateLong,
		Example: keyCreateExamples,
		Args:    exactly(1, "a name for the key"),
		RunE: func(c *cobra.Command, args []string) error {
			in := model.CreateAccessKeyInput{Name: args[0], Role: model.Role(strings.ToUpper(role))}
			if !scope.Unlimited() {
				in.Scope = &scope
			}
			if c.Flags().Changed("expires") {
				at := time.Now().Add(expires)
				in.ExpiresAt = &at
			}
			if err := in.Validate(time.Now()); err != nil {
				return err
			}
			return a.createKey(c.Context(), in)
		},
	}
	f := c.Flags()
	f.StringVar(&role, "role", string(model.Viewer), "`ROLE` of the key")
	f.StringSliceVar(&scope.Nodes, "node", nil,
		"limit the key to nodes that match `PATTERN`, and their instances; may be repeated")
	f.StringSliceVar(&scope.Clusters, "cluster", nil,
		"limit a REGISTRAR key to clusters that match `PATTERN`; may be repeated")
	f.StringSliceVar(&scope.Services, "service", nil,
		"limit a REGISTRAR key to services that match `PATTERN`; may be repeated")
	f.DurationVar(&expires, "expires", 0, "time until the key expires; if unset, it does not expire")
	return c
}

func (a *app) createKey(ctx context.Context, in model.CreateAccessKeyInput) error {
	api, err := a.connect()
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
	return a.writeSecret(made, made.AccessKey, *made.Text)
}

// writeSecret prints only the key on standard output, for use in pipes, and its description on standard error.
func (a *app) writeSecret(value any, k *client.AccessKey, text string) error {
	if a.format == formatTable {
		a.say("%s (%s, %s); the key is shown only once:", k.ID, oneLine(k.Name), k.Role)
	}
	return a.write(value, func(w io.Writer) { _, _ = fmt.Fprintln(w, text) })
}

func (a *app) keyListCommand() *cobra.Command {
	var every bool
	c := &cobra.Command{
		Use: "list", Short: "List access keys", Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			keys, err := collect(api.AllAccessKeys(c.Context()))
			if err != nil {
				return err
			}
			if !every {
				keys = slices.DeleteFunc(keys, func(k *client.AccessKey) bool { return k.Status != model.KeyActive })
			}
			return a.write(keys, func(w io.Writer) { a.printKeys(w, keys...) })
		},
	}
	c.Flags().BoolVar(&every, "all", false, "include keys that were revoked or have expired")
	return c
}

func (a *app) printKeys(w io.Writer, keys ...*client.AccessKey) {
	t := &table{paint: a.painter(), whole: []int{0, 1}}
	t.add("ID", "NAME", "ROLE", "STATUS", "FOR", "EXPIRES", "LAST USED", "CREATED BY")
	for _, k := range keys {
		t.add(string(k.ID), k.Name, string(k.Role), string(k.Status), scopeText(k.Scope),
			moment(k.ExpiresAt), since(time.Now(), k.LastUsedAt), k.CreatedBy)
	}
	t.print(w)
}

// scopeText describes the limits of a key.
func scopeText(s model.KeyScope) string {
	var parts []string
	for _, limit := range []struct {
		what     string
		patterns []string
	}{{"nodes", s.Nodes}, {"clusters", s.Clusters}, {"services", s.Services}} {
		if len(limit.patterns) > 0 {
			parts = append(parts, limit.what+" "+strings.Join(limit.patterns, ","))
		}
	}
	return strings.Join(parts, "; ")
}

func (a *app) keyRevokeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "revoke KEY", Short: "Revoke an access key", Args: exactly(1, "a key's id or name"),
		Long: "Revoke an access key permanently. Its open connections are closed at once.",
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			k, err := api.RevokeAccessKey(c.Context(), model.KeyID(args[0]))
			if err != nil {
				return err
			}
			return a.write(k, func(w io.Writer) { a.printKeys(w, k) })
		},
	}
}

const keyRotateLong = `Give an access key a new secret. The old secret stays valid for --overlap, so that its
users can switch. Without --overlap it ends at once, and connections that use it are
closed.

The new key is printed once on standard output. If this command itself uses the key,
from a context or as the ADMIN key of the server on this machine, the saved copy is
replaced too.`

func (a *app) keyRotateCommand() *cobra.Command {
	var overlap time.Duration
	c := &cobra.Command{
		Use: "rotate KEY", Short: "Give an access key a new secret",
		Long: keyRotateLong, Args: exactly(1, "a key's id or name"),
		RunE: func(c *cobra.Command, args []string) error {
			return a.rotateKey(c.Context(), model.KeyID(args[0]), overlap)
		},
	}
	c.Flags().DurationVar(&overlap, "overlap", 0, "time that the old secret stays valid")
	return c
}

func (a *app) rotateKey(ctx context.Context, id model.KeyID, overlap time.Duration) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	rotated, err := api.RotateAccessKey(ctx, id, overlap)
	if err != nil {
		return err
	}
	// Print the key first, because saving it may fail.
	if err := a.writeSecret(rotated, rotated.AccessKey, rotated.Text); err != nil {
		return err
	}
	return a.replaceOwn(rotated.AccessKey.ID, rotated.Text)
}

// replaceOwn saves a rotated key where this command found the old one.
func (a *app) replaceOwn(id model.KeyID, text string) error {
	own, err := auth.ParseKey(a.endpoint.key)
	if err != nil || own.ID != string(id) {
		return nil
	}
	if a.endpoint.keep == nil {
		a.say("this command uses the old key, from %s: replace it there", a.endpoint.from)
		return nil
	}
	if err := a.endpoint.keep(text); err != nil {
		return fmt.Errorf("the new key could not be saved in %s, which has the old one: %w", a.endpoint.from, err)
	}
	a.say("the key in %s was replaced", a.endpoint.from)
	return nil
}

func (a *app) whoamiCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "whoami",
		Short: "Show which access key muster uses, and where it comes from",
		Args:  exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			k, err := api.Whoami(c.Context())
			if err != nil {
				return err
			}
			return a.write(k, func(w io.Writer) { a.printWhoami(w, k) })
		},
	}
}

func (a *app) printWhoami(w io.Writer, k *client.AccessKey) {
	if k == nil {
		_, _ = fmt.Fprintf(w, "%s requires no access key\n", redacted(a.endpoint.url))
		return
	}
	fields(
		w, a.painter(), "server", redacted(a.endpoint.url), "key", string(k.ID), "name", k.Name,
		"role", string(k.Role), "for", scopeText(k.Scope), "expires", moment(k.ExpiresAt), "from", a.endpoint.from,
	)
}
