package host

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

func removeCommand(cli *kit.CLI) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:         "remove NAME",
		Annotations: kit.Ignores("no-color"),
		Short:       "Delete a certificate; domains that used it need another one",
		Args:        kit.ExactArgs(1, "the first name of a certificate"),
		RunE: func(c *cobra.Command, args []string) error {
			remove := func(api *client.Client, ctx context.Context, name string) (*model.HostCertificate, error) {
				if err := confirmRemoval(ctx, cli, api, name, yes); err != nil {
					return nil, err
				}
				return api.RemoveHostCertificate(ctx, name)
			}
			return kit.PrintCall(c.Context(), cli, remove, args[0], printOutcome("was removed"))
		},
	}
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask if a domain would lose HTTPS")
	return c
}

// confirmRemoval warns if domains lose HTTPS with a certificate, and then asks unless yes is set.
// CONFLICT: the user has not agreed.
func confirmRemoval(ctx context.Context, cli *kit.CLI, api *client.Client, name string, yes bool) error {
	all, err := listCertificates(api, ctx)
	if err != nil {
		return err
	}
	domains := findStrandedDomains(all, name, time.Now())
	if len(domains) == 0 {
		return nil
	}
	ingress, err := api.Ingress(ctx)
	if err != nil {
		return err
	}
	until := "the server has ordered another certificate"
	isWildcard := func(domain string) bool { return strings.HasPrefix(domain, "*") }
	if ingress.ACMEDirectory == "" || slices.ContainsFunc(domains, isWildcard) {
		until = "you add another certificate with muster cert add"
	}
	cli.Notify("warning: HTTPS ends for %s until %s", output.JoinWords(domains, "and"), until)
	return consent.RequireYes(ctx, cli, yes, "Continue?")
}

// findStrandedDomains returns the domains for which the certificate with a name is the only valid one. Of two with that
// name, the server removes the user's. It replaces the certificate of an internal name at once.
func findStrandedDomains(all []certificateUse, name string, now time.Time) (domains []string) {
	if ascii, err := routing.ParseName(name); err == nil {
		name = ascii
	}
	var removed certificateUse
	for _, c := range all {
		if c.Name == name && (removed.HostCertificate == nil || c.Source == model.CertificateOwn) {
			removed = c
		}
	}
	isValid := func(c certificateUse) bool {
		return c.HostCertificate != nil && c.NotAfter != nil && now.Before(*c.NotAfter)
	}
	if !isValid(removed) {
		return nil
	}
	for _, domain := range removed.UsedBy {
		takesOver := func(c certificateUse) bool {
			covers := slices.Contains(c.Names, domain) || slices.Contains(c.Names, routing.Wildcard(domain))
			return covers && isValid(c) && c.HostCertificate != removed.HostCertificate
		}
		if !routing.IsInternal(domain) && !slices.ContainsFunc(all, takesOver) {
			domains = append(domains, domain)
		}
	}
	return domains
}
