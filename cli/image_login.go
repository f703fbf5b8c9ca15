package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/textfile"
	"github.com/muster-cloud/muster/model"
)

const imageLoginLong = `Store the login for a registry on the server, which checks it first and never shows the
password again. With --username, the password is read from standard input. Without it,
the server pulls anonymously, with --registry-ca or --plain-http if they are given.

--from-docker copies the logins of docker login or podman login instead, also from their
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
}

func (a *app) imageLoginCommand() *cobra.Command {
	var l imageLoginFlags
	c := &cobra.Command{
		Use:     "login [HOST]",
		Short:   "Store the login for a registry on the server",
		Long:    imageLoginLong,
		Example: imageLoginExamples,
		RunE: func(c *cobra.Command, args []string) error {
			logins, err := l.read(c.Context(), a, args)
			if err != nil {
				return err
			}
			return a.loginAll(c.Context(), logins)
		},
	}
	f := c.Flags()
	f.StringVarP(&l.login.Username, "username", "u", "", "`USER` at the registry")
	f.Bool("password-stdin", false, "read the password from standard input, as is the default")
	_ = f.MarkHidden("password-stdin") // accepted, as by docker login
	f.StringVar(&l.ca, "registry-ca", "", "`FILE` with the certificate of the registry's own authority, as PEM")
	f.BoolVar(&l.login.PlainHTTP, "plain-http", false, "allow plain HTTP: the network can read the password and images")
	f.BoolVar(&l.fromDocker, "from-docker", false, "copy the logins of this user's Docker or Podman")
	f.StringVar(&l.dockerConfig, "docker-config", "", "Docker's config.json `FILE` to copy the logins from")
	return c
}

// read returns the logins that the command line asks for.
func (l *imageLoginFlags) read(ctx context.Context, a *app, args []string) ([]model.RegistryLogin, error) {
	docker := l.fromDocker || l.dockerConfig != ""
	switch {
	case len(args) > 1:
		return nil, usageError("unexpected argument %s; name one registry", quote(args[1]))
	case len(args) == 0 && (!docker || l.ca != "" || l.login.PlainHTTP):
		return nil, usageError("the registry is missing; write for example muster image login docker.io -u USER")
	case docker && l.login.Username != "":
		return nil, usageError("--username and a Docker configuration both name the user; remove one")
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
			return nil, usageError("--registry-ca: %w", err)
		}
		l.login.CA = string(text)
	}
	if docker {
		return dockerLogins(l.dockerConfig, l.login)
	}
	err := l.ask(ctx, a)
	return []model.RegistryLogin{l.login}, err
}

// ask reads the password, and on a terminal the user too.
func (l *imageLoginFlags) ask(ctx context.Context, a *app) (err error) {
	anonymous := l.ca != "" || l.login.PlainHTTP
	if l.login.Username == "" && isTerminal(a.std.In) {
		if l.login.Username, err = a.prompt(ctx, "user (empty: anonymous): ", true); err != nil {
			return err
		}
		l.login.Username, anonymous = strings.TrimSpace(l.login.Username), true
	}
	switch {
	case l.login.Username != "":
		l.login.Password, err = a.prompt(ctx, "password: ", false)
	case !anonymous:
		err = usageError("--username is missing; give it with the password on standard input, or use --from-docker")
	}
	return err
}

// prompt reads a line of standard input. On a terminal it asks for it, and shows what is typed only with echo.
func (a *app) prompt(ctx context.Context, question string, echo bool) (string, error) {
	if terminal, ok := a.std.In.(*os.File); ok && isTerminal(terminal) {
		fd := int(terminal.Fd())
		before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
		if err != nil {
			return "", err
		}
		if quiet := *before; !echo {
			quiet.Lflag = quiet.Lflag&^unix.ECHO | unix.ECHONL
			_ = unix.IoctlSetTermios(fd, unix.TCSETS, &quiet)
			defer func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) }()
		}
		_, _ = fmt.Fprint(a.std.Err, question)
		for n := 0; n <= 0; n, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 100) {
			if ctx.Err() != nil { // a read would not notice Ctrl-C
				return "", exitStatus(exitInterrupted)
			}
		}
	}
	line, err := textfile.FirstLine(a.std.In, maxLoginFile)
	if err != nil && !errors.Is(err, io.EOF) {
		return "", usageError("standard input: %w", err)
	}
	return strings.TrimRight(line, "\r\n"), nil
}

// loginAll stores logins. If a registry refuses its login, the others are still stored.
func (a *app) loginAll(ctx context.Context, logins []model.RegistryLogin) error {
	api, err := a.connect()
	if err != nil {
		return err
	}
	var stored []client.RegistryLogin
	var failed error
	for _, login := range logins {
		if login.PlainHTTP && login.Username != "" {
			a.say("the server sends the password to %s without encryption", login.Host)
		}
		answer, err := api.LoginRegistry(ctx, login)
		if err == nil {
			stored = append(stored, *answer)
			continue
		}
		if failed != nil {
			a.say("%s", oneLine(failed.Error()))
		}
		failed = err
	}
	if len(stored) == 0 {
		return failed
	}
	if err := a.write(stored, func(w io.Writer) { printLogins(w, stored) }); err != nil {
		return err
	}
	return failed
}

func printLogins(w io.Writer, logins []client.RegistryLogin) {
	t := &table{}
	t.add("REGISTRY", "USER", "OWN CA", "PLAIN HTTP")
	for _, l := range logins {
		t.add(l.Host, l.Username, yesOrNo(l.HasCA), yesOrNo(l.PlainHTTP))
	}
	t.print(w)
}

func yesOrNo(set bool) string {
	if set {
		return "yes"
	}
	return "no"
}

func (a *app) imageLoginsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logins",
		Short: "List the registries for which the server has a login",
		Args:  exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			logins, err := api.RegistryLogins(c.Context())
			if err != nil {
				return err
			}
			logins = append([]client.RegistryLogin{}, logins...)
			return a.write(logins, func(w io.Writer) { printLogins(w, logins) })
		},
	}
}

func (a *app) imageLogoutCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "logout HOST",
		Short: "Delete the login for a registry from the server",
		Args:  exactly(1, "the host of a registry"),
		RunE: func(c *cobra.Command, args []string) error {
			api, err := a.connect()
			if err != nil {
				return err
			}
			login, err := api.LogoutRegistry(c.Context(), args[0])
			if err != nil {
				return err
			}
			return a.write(login, func(w io.Writer) { printLogins(w, []client.RegistryLogin{*login}) })
		},
	}
}
