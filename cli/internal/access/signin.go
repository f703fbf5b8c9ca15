package access

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/client"
)

const playgroundLong = `Print a link that signs a browser in to the playground. It works once. The browser
session lasts 12 hours and has the permissions of the access key that this command uses.`

const consoleLong = `Print a link that signs a browser in to the console. It works once. The browser session
lasts 12 hours and has the permissions of the access key that this command uses.

If the browser is on another machine and the server listens on 127.0.0.1, forward its
port first, there: ssh -L 9000:127.0.0.1:9000 USER@SERVER`

// PlaygroundCommand returns `muster playground`.
func PlaygroundCommand(cli *kit.CLI) *cobra.Command {
	return signInCommand(cli, "playground", playgroundLong, func(s *client.SignIn) string { return s.Path })
}

// ConsoleCommand returns `muster console`.
func ConsoleCommand(cli *kit.CLI) *cobra.Command {
	return signInCommand(cli, "console", consoleLong, func(s *client.SignIn) string { return s.ConsolePath })
}

// signInCommand returns a command that prints a sign-in link to a page.
func signInCommand(cli *kit.CLI, page, long string, path func(*client.SignIn) string) *cobra.Command {
	var ttl time.Duration
	var stay bool
	c := &cobra.Command{
		Use: page, Short: "Print a link that signs a browser in to the " + page,
		Long: long, Args: kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			create := api.CreateSignIn
			if stay {
				create = api.CreateLongSignIn
			}
			link, err := create(c.Context(), ttl)
			if err != nil {
				return err
			}
			if path(link) == "" {
				return fmt.Errorf("the server is older than this program and has no %s: upgrade it", page)
			}
			url, err := linkOf(api.URL(), path(link))
			if err != nil {
				return err
			}
			shown := struct {
				URL       string    `json:"url"`
				ExpiresAt time.Time `json:"expiresAt"`
			}{url, link.ExpiresAt}
			return cli.PrintResult(shown, func(w io.Writer) { _, _ = fmt.Fprintln(w, url) })
		},
	}
	c.Flags().DurationVar(&ttl, "ttl", 10*time.Minute, "time until the link expires")
	c.Flags().BoolVar(&stay, "stay", false, "stay signed in for 30 days, also after the browser was closed")
	return c
}

// linkOf returns the absolute URL of a sign-in link, given the URL of the API.
func linkOf(api, path string) (string, error) {
	at, err := kit.ParseOrigin(api)
	if strings.HasSuffix(api, "/graphql") {
		at += kit.ServerPath(api)
	}
	return at + path, err
}
