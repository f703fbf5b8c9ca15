package access

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

// CACommand returns `muster ca`.
func CACommand(cli *kit.CLI) *cobra.Command {
	return kit.NewGroup("ca", "The cluster's certificate authority, which signs certificates of the server and nodes",
		caShowCommand(cli), caRotateCommand(cli))
}

func caShowCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "show",
		Short:       "List certificate authorities, newest first; -o json includes the certificates",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, (*client.Client).CertificateAuthorities, printAuthorities)
		},
	}
}

const caRotateLong = `Create a certificate authority with a new key and use it for all new certificates.
Connections continue: the old authority signs the new one, nodes receive it when they
renew their certificates, and existing join tokens stay valid. The newest four
authorities are kept. A node that trusts only an older one has to join again.

If the old key has leaked, this is not enough, because the old authority stays trusted.
In that case, restart the server once with --new-ca, and let every node join again.`

func caRotateCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "rotate", Short: "Replace the certificate authority", Long: caRotateLong,
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			return kit.PrintQuery(c.Context(), cli, rotateCA, printAuthorities)
		},
	}
}

func rotateCA(api *client.Client, ctx context.Context) ([]client.CertificateAuthority, error) {
	before, err := api.CertificateAuthorities(ctx)
	if err != nil {
		return nil, err
	}
	pin := "" // the server reports the error
	if len(before) > 0 {
		pin = before[0].Pin
	}
	return api.RotateCertificateAuthority(ctx, pin)
}

func printAuthorities(w io.Writer, all []client.CertificateAuthority) {
	t := &output.Table{Whole: []int{0}}
	t.AddRow("PIN", "ISSUES", "SINCE", "UNTIL")
	for _, ca := range all {
		t.AddRow(ca.Pin, output.FormatBool(ca.Issues),
			output.FormatOptionalTime(&ca.NotBefore), output.FormatOptionalTime(&ca.NotAfter))
	}
	t.Print(w)
}
