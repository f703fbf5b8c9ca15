package cli

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/textfile"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/auth"
)

const loginLong = `Save a server and an access key for it as a context, which later commands use. The key
is read from the terminal without echo, or from standard input. It is tried first and
then saved in ~/.config/muster/config.yaml, which only you can read.

A server whose certificate comes from its own cluster is unknown to this machine. Pass
the certificates of its authority with --ca, or the pin that muster ca show prints on
the server with --ca-pin. On a terminal, you can also compare the pin when asked.`

const loginExamples = `  muster login https://ops.example:9000
  muster login https://ops.example/muster   # behind a reverse proxy
  muster login https://10.0.0.1:9000 --name prod --ca ca.crt <key`

// loginFlags are the flags of `login`. Certificates come from the shared flag --ca.
type loginFlags struct{ name, pin string }

func (a *app) loginCommand() *cobra.Command {
	var flags loginFlags
	c := &cobra.Command{
		Use:     "login URL",
		Short:   "Save a server and an access key for it",
		Long:    loginLong,
		Example: loginExamples,
		Args:    exactly(1, "the URL of a server"),
		RunE:    func(c *cobra.Command, args []string) error { return a.login(c.Context(), args[0], flags) },
	}
	c.Flags().StringVar(&flags.name, "name", "", "`NAME` of the context; if unset, the server's host name")
	c.Flags().StringVar(&flags.pin, "ca-pin", "",
		"`PIN` of the cluster's certificate authority, as printed by muster ca show on the server")
	return c
}

func (a *app) login(ctx context.Context, address string, flags loginFlags) error {
	at, err := origin(address)
	if err != nil {
		return err
	}
	at += serverPath(address)
	s, err := a.load()
	if err != nil {
		return err
	}
	c := configContext{Name: flags.name, Server: at}
	if c.Name, err = s.nameFor(at, flags.name); err != nil {
		return err
	}
	if c.CA, err = a.trustServer(ctx, at, flags.pin); err != nil {
		return err
	}
	if c.Key, err = a.askForKey(ctx, at); err != nil {
		return err
	}
	key, err := a.try(ctx, c)
	if err != nil {
		return err
	}
	s.put(c)
	s.Current = c.Name
	if err := a.save(s); err != nil {
		return err
	}
	return a.write(shownContext(&c, s.Current), func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "logged in to %s as %s (%s, %s); the context is %s\n",
			c.Server, oneLine(key.Name), key.ID, key.Role, c.Name)
	})
}

// nameFor returns the name for a new context: the requested one, or one derived from the host.
func (s *config) nameFor(server, wish string) (string, error) {
	if wish != "" {
		return wish, model.CheckName("--name", wish)
	}
	for _, c := range s.Contexts {
		if c.Server == server {
			return c.Name, nil
		}
	}
	u, err := url.Parse(server)
	if err != nil {
		return "", err
	}
	name := strings.Trim(strings.ReplaceAll(u.Hostname(), ":", "-"), "-")
	if s.find(name) != nil {
		name += "-" + u.Port()
	}
	if model.CheckName("name", name) != nil || s.find(name) != nil {
		return "", usageError("no name for the context can be derived from the URL; give one with --name")
	}
	return name, nil
}

// askForKey reads a key from the terminal without echo, or from standard input.
func (a *app) askForKey(ctx context.Context, server string) (string, error) {
	var text string
	var err error
	if file, ok := a.std.In.(*os.File); ok && isTerminal(file) {
		text, err = readHidden(ctx, file, a.std.Err, "Access key for "+server+": ")
	} else {
		text, err = firstWord(a.std.In)
	}
	if err != nil {
		return "", err
	}
	if strings.TrimSpace(text) == "" {
		return "", usageError("standard input has no access key; type it when asked, or use muster login URL <FILE")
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

// try verifies the key by asking the server for its owner.
func (a *app) try(ctx context.Context, c configContext) (*client.AccessKey, error) {
	t := &endpoint{url: c.Server, key: c.Key, from: "this login"}
	a.endpoint = t
	if c.CA != "" {
		roots, err := auth.DecodeBundle([]byte(c.CA))
		if err != nil {
			return nil, usageError("the certificates to verify the server with cannot be read: %w", err)
		}
		t.roots = roots
	}
	a.warnOfPlainText(t)
	api, err := client.New(t.options(a.timeout))
	if err != nil {
		return nil, err
	}
	key, err := api.Whoami(ctx)
	if err == nil && key == nil {
		err = model.Errorf(model.Conflict,
			"%s requires no access key, so no login is needed; use it with --server", c.Server)
	}
	return key, err
}

// trustServer returns the PEM certificates to verify the server with from now on. The result is empty if this machine
// already trusts the server, or if it has no TLS. No credentials are sent.
func (a *app) trustServer(ctx context.Context, server, pin string) (string, error) {
	switch {
	case a.caFile != "" && pin != "":
		return "", usageError("--ca and --ca-pin cannot be combined; remove one of them")
	case a.caFile != "":
		text, err := textfile.Read(a.caFile, maxCAFile)
		if err != nil {
			return "", usageError("--ca cannot be read: %w", err)
		}
		return string(text), nil
	case !strings.HasPrefix(server, "https://"):
		if pin != "" {
			return "", usageError("--ca-pin needs TLS, and %s is an http URL; use https://", server)
		}
		return "", nil
	}
	chain, known, err := a.probeTLS(ctx, server)
	if err != nil || known && pin == "" {
		return "", err
	}
	wanted, err := a.pinOf(ctx, server, chain, pin)
	if err != nil {
		return "", err
	}
	return pinned(chain, wanted)
}

// pinOf returns the expected pin of the certificate authority: the given one, or the one confirmed on the terminal.
func (a *app) pinOf(ctx context.Context, server string, chain []*x509.Certificate, given string) (auth.Pin, error) {
	if given != "" {
		pin, err := auth.ParsePin(given)
		if err != nil {
			return auth.Pin{}, usageError("--ca-pin: %w; copy the pin from muster ca show on the server", err)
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
	file, ok := a.std.In.(*os.File)
	if !ok || !isTerminal(file) {
		return auth.Pin{}, model.Errorf(model.Unauthenticated,
			"this machine does not trust the certificate authority of %s yet; give its certificates with --ca, or its "+
				"pin from muster ca show with --ca-pin", server)
	}
	_, _ = fmt.Fprintf(a.std.Err,
		"This machine has not connected to %s before. The pin of its certificate authority is\n\n    %s\n\nCompare it "+
			"with the output of muster ca show on the server.\n",
		server, pin)
	answer, err := readLine(ctx, file, a.std.Err, "Is it the same? [y/N] ")
	if err != nil {
		return auth.Pin{}, err
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return auth.Pin{}, model.Errorf(model.Unauthenticated,
			"the server is not trusted; no access key was sent to it")
	}
	return pin, nil
}
