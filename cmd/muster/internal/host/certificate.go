package host

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hostflag"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

const addLong = `Store a certificate of your own, which may be a wildcard. Each domain that it covers uses it
instead of an ordered one. The first file has the certificate and then its intermediates,
the second its private key, both as PEM. To renew it, add the new one. Or run
muster cert renew NAME: it then serves only until the server has ordered its replacements.`

const rootLong = `Print the root certificate of the internal authority, which issues the certificates of
names that end in .localhost or .internal. It is valid for no other name.`

// CertCommand returns `muster cert`.
func CertCommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("cert", "Certificates of domains",
		&cobra.Command{
			Use:   "list",
			Short: "List the certificates of domains",
			Args:  kit.ExactArgs(0, "no arguments"),
			RunE: func(c *cobra.Command, args []string) error {
				return kit.PrintQuery(c.Context(), cli, listCertificates,
					func(w io.Writer, all []certificateUse) { printCertificates(cli, w, all) })
			},
		},
		addCommand(cli),
		renewCommand(cli),
		removeCommand(cli),
		&cobra.Command{
			Use:         "root",
			Annotations: kit.Ignores("no-color"),
			Short:       "Print the root certificate for .localhost and .internal names",
			Long:        rootLong,
			Example:     "  muster cert root > muster.crt",
			Args:        kit.ExactArgs(0, "no arguments"),
			RunE: func(c *cobra.Command, args []string) error {
				return kit.PrintQuery(c.Context(), cli, readRoot, func(w io.Writer, root string) {
					_, _ = fmt.Fprint(w, root)
				})
			},
		})
}

func readRoot(api *client.Client, ctx context.Context) (string, error) {
	ingress, err := api.Ingress(ctx)
	if err != nil {
		return "", err
	}
	if ingress.InternalRoot == "" {
		return "", model.Errorf(model.NotFound,
			"there is no internal authority yet: give an app a domain that ends in .localhost or .internal")
	}
	return ingress.InternalRoot, nil
}

// certificateUse is a certificate with the names of the hosts that use it.
type certificateUse struct {
	*model.HostCertificate
	UsedBy []string `json:"usedBy"`
}

func listCertificates(api *client.Client, ctx context.Context) ([]certificateUse, error) {
	all, err := api.HostCertificates(ctx)
	if err != nil {
		return nil, err
	}
	hosts, err := api.Hosts(ctx)
	return findUses(hosts, all...), err
}

func findUses(hosts []model.Host, certificates ...*model.HostCertificate) []certificateUse {
	uses := []certificateUse{}
	for _, c := range certificates {
		names := []string{}
		for _, h := range hosts {
			if used := h.Certificate; used != nil && used.Name == c.Name && used.Source == c.Source {
				names = append(names, h.Name)
			}
		}
		slices.Sort(names)
		uses = append(uses, certificateUse{c, slices.Compact(names)})
	}
	return uses
}

func printCertificates(cli *kit.CLI, w io.Writer, all []certificateUse) {
	t := &output.Table{Paint: cli.Painter(), Whole: []int{0, 1, 3, 4, 5}}
	t.AddRow("NAMES", "SOURCE", "ISSUER", "EXPIRES", "RENEWAL", "USED BY", "PROBLEM")
	for _, c := range all {
		t.AddRow(strings.Join(c.Names, ","), string(c.Source), c.Issuer, output.FormatOptionalTime(c.NotAfter),
			output.FormatOptionalTime(cmp.Or(c.RetryAt, c.RenewAt)), cmp.Or(strings.Join(c.UsedBy, ","), "no domain"),
			c.Problem)
	}
	t.Print(w)
}

func addCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:     "add FILE FILE",
		Short:   "Store a certificate of your own",
		Long:    addLong,
		Example: "  muster cert add fullchain.pem privkey.pem",
		Args:    kit.ExactArgs(2, "the files of a certificate and of its key"),
		RunE: func(c *cobra.Command, args []string) error {
			chain, noChain := textfile.Read(args[0], hostflag.MaxFileBytes)
			key, noKey := textfile.Read(args[1], hostflag.MaxFileBytes)
			if err := cmp.Or(noChain, noKey); err != nil {
				return exit.UsageError("%w", err)
			}
			add := func(api *client.Client, ctx context.Context) ([]certificateUse, error) {
				added, err := api.AddHostCertificate(ctx, string(chain), string(key))
				if err != nil {
					return nil, err
				}
				hosts, err := api.Hosts(ctx)
				if err != nil {
					return nil, fmt.Errorf("the certificate was added, but its domains cannot be listed: %w", err)
				}
				return findUses(hosts, added), nil
			}
			return kit.PrintQuery(c.Context(), cli, add,
				func(w io.Writer, all []certificateUse) { printCertificates(cli, w, all) })
		},
	}
}

func renewCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "renew NAME",
		Annotations: kit.Ignores("no-color"),
		Short:       "Order a certificate now, with a new key",
		Args:        kit.ExactArgs(1, "the first name of a certificate"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).RenewHostCertificate, args[0],
				printOutcome("is being ordered; see muster cert list"))
		},
	}
}

// printOutcome returns a function that prints the name of a certificate, and what has become of the certificate.
func printOutcome(outcome string) func(io.Writer, *model.HostCertificate) {
	return func(w io.Writer, changed *model.HostCertificate) {
		_, _ = fmt.Fprintln(w, "the certificate", output.OneLine(changed.Name), outcome)
	}
}
