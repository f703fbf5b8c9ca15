package access

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
)

const playgroundLong = `Print a link that signs a browser in to the playground. It works once. The browser
session lasts 12 hours and has the permissions of the access key that this command uses.`

const consoleLong = `Print a link that signs a browser in to the console. It works once. The browser session
lasts 12 hours and has the permissions of the access key that this command uses.

With an ssh:// context, the command serves the console at a port of this machine until you
interrupt it. Otherwise, if the browser is on another machine and the server listens on
127.0.0.1, forward its port first, there: ssh -L 9000:127.0.0.1:9000 USER@SERVER`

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
			if cli.Endpoint.Tunnel != nil {
				return servePage(c.Context(), cli, path(link), link.ExpiresAt)
			}
			url, err := linkOf(api.URL(), path(link))
			if err != nil {
				return err
			}
			return printLink(cli, url, link.ExpiresAt)
		},
	}
	c.Flags().DurationVar(&ttl, "ttl", 10*time.Minute, "time until the link expires")
	c.Flags().BoolVar(&stay, "stay", false, "stay signed in for 30 days, also after the browser was closed")
	return c
}

func printLink(cli *kit.CLI, url string, expires time.Time) error {
	shown := struct {
		URL       string    `json:"url"`
		ExpiresAt time.Time `json:"expiresAt"`
	}{url, expires}
	return cli.PrintResult(shown, func(w io.Writer) { _, _ = fmt.Fprintln(w, url) })
}

// servePage prints a link to a port of this machine, and relays that port through ssh until ctx ends.
func servePage(ctx context.Context, cli *kit.CLI, path string, expires time.Time) error {
	// A server keeps its port, so that bookmarks and open pages work after the next start.
	const firstPort, ports = 19000, 1000
	port := firstPort + crc32.ChecksumIEEE([]byte(cli.Endpoint.URL))%ports
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		listener, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return err
	}
	defer listener.Close()
	if err := printLink(cli, "http://"+listener.Addr().String()+path, expires); err != nil {
		return err
	}
	cli.Notify("the page is served through %s until you press Ctrl-C", cli.Endpoint.URL)
	dial := cli.Endpoint.TunnelTransport().DialContext
	err = remote.Relay(ctx, listener, dial, func(err error) { cli.Notify("%s", output.OneLine(err.Error())) })
	if ctx.Err() != nil {
		return exit.Status(exit.Interrupted)
	}
	return err
}

// linkOf returns the absolute URL of a sign-in link, given the URL of the API.
func linkOf(api, path string) (string, error) {
	at, err := kit.ParseOrigin(api)
	if strings.HasSuffix(api, "/graphql") {
		at += kit.ServerPath(api)
	}
	return at + path, err
}
