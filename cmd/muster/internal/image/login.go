package image

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hidden"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

const imageLoginLong = `Store the login for a registry on the server, which checks it first and never shows the
password again. With --username, the password is read from standard input. Without it,
the server pulls anonymously, with --registry-ca or --plain-http if they are given.
For a password of several lines, add --password-stdin; a JSON key needs no flag.

--from-docker copies the logins of docker, podman and buildah instead, also from their
credential helpers: that of HOST, or all of them.`

const imageLoginExamples = `  muster image login registry.example --username deploy
  muster image login registry.example:5000 --username deploy --registry-ca ca.pem <password.txt
  muster image login --from-docker`

// maxLoginFile is the maximum size of a password, a CA and a Docker configuration, in bytes.
const maxLoginFile = 1 << 20

type imageLoginFlags struct {
	login            model.RegistryLogin
	ca, dockerConfig string
	fromDocker       bool
	wholeInput       bool
}

func imageLoginCommand(cli *kit.CLI) *cobra.Command {
	var l imageLoginFlags
	c := &cobra.Command{
		Use:         "login [HOST]",
		Short:       "Store the login for a registry on the server",
		Long:        imageLoginLong,
		Example:     imageLoginExamples,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			logins, err := l.read(c.Context(), cli, args)
			if err != nil {
				return err
			}
			return loginAll(c.Context(), cli, logins)
		},
	}
	f := c.Flags()
	f.StringVarP(&l.login.Username, "username", "u", "", "`USER` at the registry")
	f.BoolVar(&l.wholeInput, "password-stdin", false, "take all lines of standard input as the password")
	_ = f.MarkHidden("password-stdin") // the description names it
	f.StringVar(&l.ca, "registry-ca", "", "`FILE` with the certificate of the registry's own authority, as PEM")
	f.BoolVar(&l.login.PlainHTTP, "plain-http", false, "allow plain HTTP: the network can read the password and images")
	f.BoolVar(&l.fromDocker, "from-docker", false, "copy the logins of this user's Docker or Podman")
	f.StringVar(&l.dockerConfig, "docker-config", "", "Docker's config.json `FILE` to copy the logins from")
	return c
}

// read returns the logins that the command line asks for.
func (l *imageLoginFlags) read(ctx context.Context, cli *kit.CLI, args []string) ([]model.RegistryLogin, error) {
	docker := l.fromDocker || l.dockerConfig != ""
	switch {
	case len(args) > 1:
		return nil, exit.UsageError("unexpected argument %s; name one registry", output.Quote(args[1]))
	case len(args) == 0 && (!docker || l.ca != "" || l.login.PlainHTTP):
		return nil, exit.UsageError("the registry is missing; write for example muster image login docker.io -u USER")
	case docker && l.login.Username != "":
		return nil, exit.UsageError("--username and a Docker configuration both name the user; remove one")
	case len(args) == 1:
		bare := model.RegistryLogin{Host: args[0]}
		if err := bare.Validate(); err != nil {
			return nil, err
		}
		l.login.Host = bare.Host
	}
	if l.ca != "" {
		text, err := textfile.Read(l.ca, maxLoginFile)
		if err != nil {
			return nil, exit.UsageError("--registry-ca: %w", err)
		}
		l.login.CA = string(text)
	}
	if docker {
		return dockerLogins(l.dockerConfig, l.login)
	}
	err := l.ask(ctx, cli)
	return []model.RegistryLogin{l.login}, err
}

// ask reads the password, and on a terminal the user too.
func (l *imageLoginFlags) ask(ctx context.Context, cli *kit.CLI) (err error) {
	anonymous := l.ca != "" || l.login.PlainHTTP
	if l.login.Username == "" && output.IsTerminal(cli.Std.In) {
		if l.login.Username, err = prompt(ctx, cli, "user (empty: anonymous): ", true); err != nil {
			return err
		}
		l.login.Username, anonymous = strings.TrimSpace(l.login.Username), true
	}
	switch {
	case l.login.Username != "" && !output.IsTerminal(cli.Std.In):
		l.login.Password, err = readPassword(cli.Std.In, l.wholeInput)
	case l.login.Username != "":
		l.login.Password, err = prompt(ctx, cli, "password: ", false)
	case !anonymous:
		err = exit.UsageError(
			"--username is missing; give it with the password on standard input, or use --from-docker")
	}
	return err
}

// readPassword returns all of the input if whole is set or it is a key in JSON or PEM. Otherwise it returns the first
// line, because password managers print notes below it.
func readPassword(in io.Reader, whole bool) (string, error) {
	var seen bytes.Buffer
	password, err := textfile.FirstLine(io.TeeReader(in, &seen), maxLoginFile)
	if whole || strings.TrimSpace(password) == "{" || strings.HasPrefix(password, "-----BEGIN ") {
		var text []byte
		text, err = textfile.ReadFrom(io.MultiReader(&seen, in), "the password", maxLoginFile)
		password = string(text)
	}
	if err != nil {
		return "", exit.UsageError("standard input: %w", err)
	}
	return strings.TrimRight(password, "\r\n"), nil
}

// prompt asks for a line on a terminal, and shows what is typed only with echo.
func prompt(ctx context.Context, cli *kit.CLI, question string, echo bool) (string, error) {
	read := hidden.ReadLine
	if echo {
		read = kit.ReadLine
	}
	line, err := read(ctx, cli.Std.In.(*os.File), cli.Std.Err, question)
	if ctx.Err() != nil {
		return "", exit.Status(exit.Interrupted)
	}
	return line, err
}

// loginAll stores logins. If a registry refuses its login, the others are still stored.
func loginAll(ctx context.Context, cli *kit.CLI, logins []model.RegistryLogin) error {
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	var stored []client.RegistryLogin
	var failed error
	for _, login := range logins {
		if login.PlainHTTP && login.Username != "" {
			cli.Notify("the server sends the password to %s without encryption", login.Host)
		}
		answer, err := api.LoginRegistry(ctx, login)
		if err == nil {
			stored = append(stored, *answer)
			continue
		}
		if failed != nil {
			cli.Notify("%s", output.OneLine(failed.Error()))
		}
		failed = err
	}
	if len(stored) == 0 {
		return failed
	}
	if err := cli.PrintResult(stored, func(w io.Writer) { printLogins(w, stored) }); err != nil {
		return err
	}
	return failed
}

func printLogins(w io.Writer, logins []client.RegistryLogin) {
	t := &output.Table{}
	t.AddRow("REGISTRY", "USER", "OWN CA", "PLAIN HTTP")
	for _, l := range logins {
		t.AddRow(l.Host, l.Username, output.FormatBool(l.HasCA), output.FormatBool(l.PlainHTTP))
	}
	t.Print(w)
}

func imageLoginsCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "logins",
		Short:       "List the registries for which the server has a login",
		Args:        kit.ExactArgs(0, "no arguments"),
		Annotations: kit.Ignores("no-color"),
		RunE: cli.WithAPI(func(c *cobra.Command, api *client.Client, _ []string) error {
			logins, err := api.RegistryLogins(c.Context())
			if err != nil {
				return err
			}
			logins = append([]client.RegistryLogin{}, logins...)
			return cli.PrintResult(logins, func(w io.Writer) { printLogins(w, logins) })
		}),
	}
}

func imageLogoutCommand(cli *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:         "logout HOST",
		Short:       "Delete the login for a registry from the server",
		Args:        kit.ExactArgs(1, "the host of a registry"),
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			return kit.PrintCall(c.Context(), cli, (*client.Client).LogoutRegistry, args[0],
				func(w io.Writer, login *client.RegistryLogin) { printLogins(w, []client.RegistryLogin{*login}) })
		},
	}
}
