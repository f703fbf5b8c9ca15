package access

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hidden"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/login"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/auth"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

const loginLong = `Save a server and an access key for it as a context, which later commands use. The key
is read from --key-file, else from the terminal without echo, or from standard input;
MUSTER_KEY and MUSTER_KEY_FILE are ignored. It is tried first and then saved in
~/.config/muster/config.yaml, which only you can read.

A server whose certificate comes from its own cluster is unknown to this machine. Pass
the certificates of its authority with --ca, or the pin that muster ca show prints on
the server with --ca-pin. On a terminal, you can also compare the pin when asked.

With an ssh:// URL, commands use your ssh to reach port 9000 on that machine's loopback.`

const loginExamples = `  muster login https://ops.example:9000
  muster login https://ops.example/muster   # behind a reverse proxy
  muster login ssh://root@ops.example
  muster login https://10.0.0.1:9000 --name prod --ca ca.crt --key-file admin.key`

// loginFlags are the flags of `login`. Certificates come from the shared flag --ca.
type loginFlags struct{ name, pin string }

// LoginCommand returns `muster login`.
func LoginCommand(cli *kit.CLI) *cobra.Command {
	var flags loginFlags
	c := &cobra.Command{
		Use:         "login URL",
		Short:       "Save a server and an access key for it",
		Long:        loginLong,
		Example:     loginExamples,
		Args:        kit.ExactArgs(1, "the URL of a server"),
		Annotations: kit.UsesOnly("ca", "key-file", "timeout", "output"),
		RunE:        func(c *cobra.Command, args []string) error { return logIn(c.Context(), cli, args[0], flags) },
	}
	c.Flags().StringVar(&flags.name, "name", "", "`NAME` of the context; if unset, the server's host name")
	c.Flags().StringVar(&flags.pin, "ca-pin", "",
		"`PIN` of the cluster's certificate authority, as printed by muster ca show on the server")
	return c
}

func logIn(ctx context.Context, cli *kit.CLI, address string, flags loginFlags) error {
	at, err := kit.ParseOrigin(address)
	if err != nil {
		return err
	}
	at += kit.ServerPath(address)
	s, err := cli.LoadConfig()
	if err != nil {
		return err
	}
	c := kit.SavedContext{Name: flags.name, Server: at}
	if c.Name, err = login.ChooseContextName(s, at, flags.name); err != nil {
		return err
	}
	if before := s.Find(c.Name); before != nil && before.Server == at {
		c.SSH = before.SSH
	}
	if c.CA, err = trustServer(ctx, cli, at, flags.pin); err != nil {
		return err
	}
	if c.Key, err = askForKey(ctx, cli, at); err != nil {
		return err
	}
	key, err := login.TryKey(ctx, cli, c)
	if err != nil {
		return err
	}
	s.Put(c)
	s.Current = c.Name
	if err := cli.SaveConfig(s); err != nil {
		return err
	}
	return cli.PrintResult(shownContext(&c, s.Current), func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "logged in to %s as %s (%s, %s); the context is %s\n",
			c.Server, output.OneLine(key.Name), key.ID, key.Role, c.Name)
	})
}

// askForKey reads a key from --key-file, from the terminal without echo, or from standard input.
func askForKey(ctx context.Context, cli *kit.CLI, server string) (string, error) {
	if key, err := cli.ReadGivenKeyFile(); key != "" || err != nil {
		return key, err
	}
	var text string
	var err error
	if file, ok := cli.Std.In.(*os.File); ok && output.IsTerminal(file) {
		text, err = hidden.ReadLine(ctx, file, cli.Std.Err, "Access key for "+server+": ")
	} else {
		text, err = firstWord(cli.Std.In)
	}
	if err != nil {
		return "", err
	}
	if strings.TrimSpace(text) == "" {
		return "", exit.UsageError(
			"standard input has no access key; type it when asked, or use muster login URL <FILE")
	}
	key, err := auth.ParseKey(text)
	if err != nil {
		return "", err
	}
	return key.Text(), nil
}

// firstWord reads one line of at most 4 KiB.
func firstWord(in io.Reader) (string, error) {
	line, err := textfile.FirstLine(in, 4096)
	if err != nil {
		return "", fmt.Errorf("read the access key: %w", err)
	}
	return line, nil
}

// trustServer returns the PEM certificates to verify the server with from now on. The result is empty if this machine
// already trusts the server, or if it has no TLS. No credentials are sent.
func trustServer(ctx context.Context, cli *kit.CLI, server, pin string) (string, error) {
	switch {
	case cli.CAFile != "" && pin != "":
		return "", exit.UsageError("--ca and --ca-pin cannot be combined; remove one of them")
	case cli.CAFile != "":
		text, err := textfile.Read(cli.CAFile, kit.MaxCAFile)
		if err != nil {
			return "", exit.UsageError("--ca cannot be read: %w", err)
		}
		return string(text), nil
	case !strings.HasPrefix(server, "https://"):
		if pin != "" {
			return "", exit.UsageError("--ca-pin needs TLS, and %s is an %s URL; use https://",
				server, strings.Split(server, ":")[0])
		}
		return "", nil
	}
	chain, known, err := probeTLS(ctx, server)
	if err != nil || known && pin == "" {
		return "", err
	}
	wanted, err := pinOf(ctx, cli, server, chain, pin)
	if err != nil {
		return "", err
	}
	return pinned(chain, wanted)
}

// pinOf returns the expected pin of the certificate authority: the given one, or the one confirmed on the terminal.
func pinOf(
	ctx context.Context, cli *kit.CLI, server string, chain []*x509.Certificate, given string,
) (auth.Pin, error) {
	if given != "" {
		pin, err := auth.ParsePin(given)
		if err != nil {
			return auth.Pin{}, exit.UsageError("--ca-pin: %w; copy the pin from muster ca show on the server", err)
		}
		return pin, nil
	}
	root := issuer(chain)
	if root == nil {
		return auth.Pin{}, model.Errorf(model.Unauthenticated,
			"the certificate of %s is not from an authority that this machine trusts; give the authority's "+
				"certificates with --ca",
			server)
	}
	pin := auth.PinOf(root)
	if !output.IsTerminal(cli.Std.In) {
		return auth.Pin{}, model.Errorf(model.Unauthenticated,
			"this machine does not trust the certificate authority of %s yet; give its certificates with --ca, or its "+
				"pin from muster ca show with --ca-pin", server)
	}
	_, _ = fmt.Fprintf(cli.Std.Err,
		"This machine has not connected to %s before. The pin of its certificate authority is\n\n    %s\n\nCompare it "+
			"with the output of muster ca show on the server.\n",
		server, pin)
	isSame, err := cli.Confirm(ctx, "Is it the same?")
	if err != nil {
		return auth.Pin{}, err
	}
	if !isSame {
		return auth.Pin{}, model.Errorf(model.Unauthenticated,
			"the server is not trusted; no access key was sent to it")
	}
	return pin, nil
}
