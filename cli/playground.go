package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
)

const playgroundLong = `Print a link that signs a browser in to the playground. It works once. The browser
session lasts 12 hours and has the permissions of the access key that this command uses.`

func (a *app) playgroundCommand() *cobra.Command {
	var ttl time.Duration
	c := &cobra.Command{
		Use: "playground", Short: "Print a link that signs a browser in",
		Long: playgroundLong, Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			link, err := api.CreateSignIn(c.Context(), ttl)
			if err != nil {
				return err
			}
			url, err := linkOf(api.URL(), link)
			if err != nil {
				return err
			}
			shown := struct {
				URL       string    `json:"url"`
				ExpiresAt time.Time `json:"expiresAt"`
			}{url, link.ExpiresAt}
			return a.write(shown, func(w io.Writer) { _, _ = fmt.Fprintln(w, url) })
		},
	}
	c.Flags().DurationVar(&ttl, "ttl", 10*time.Minute, "time until the link expires")
	return c
}

// linkOf returns the absolute URL of a sign-in link, given the URL of the API.
func linkOf(api string, link *client.SignIn) (string, error) {
	at, err := origin(api)
	if strings.HasSuffix(api, "/graphql") {
		at += serverPath(api)
	}
	return at + link.Path, err
}
