package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"golang.org/x/mod/semver"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/login"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/remote"
	"github.com/muster-cloud/muster/model"
)

const initLong = `Start a cluster on another machine with ssh, and log in to it. The command checks the
machine, installs server and agent, and saves an ssh:// context with an ADMIN key. It fails
if a throwaway instance does not run there. Later commands use ssh too, so the machine needs
only the ports 22, 80 and 443.

The login is root's, or that of a user with sudo that asks for no password. The machine needs
systemd 252 or later, as in Debian 12. Without --package, it gets this binary if that has
server and agent for it, and else the package of the same version beside this binary.

You can interrupt and repeat the command. An existing cluster keeps its settings, and without
--upgrade its version. Arguments after -- are options for ssh, which the context keeps.`

const initExamples = `  muster init root@203.0.113.7
  muster init admin@ops.example -i ~/.ssh/cloud --name prod -- -o ProxyJump=gate
  muster init root@203.0.113.7 --upgrade
  muster init root@203.0.113.8 --recover s3://backups/muster`

const initNextSteps = `
Deploy a Compose file, with a domain whose DNS record points to the machine:
  muster up --host SERVICE=NAME
Before you rely on it:
  muster backup setup DESTINATION  back up everything to a bucket or a directory
  muster alert add NAME URL        get a message when something fails
`

// firstMachine is the machine of `muster init`.
type firstMachine struct {
	newMachine
	wantsUpgrade bool
	recovery     recoveryFlags
	saved        kit.SavedContext
	tunnel       *remote.Tunnel
	warnings     []string
}

// InitCommand returns `muster init`.
func InitCommand(cli *kit.CLI) *cobra.Command {
	m := firstMachine{newMachine: newMachine{CLI: cli}}
	c := &cobra.Command{
		Use:         "init USER@HOST [-- SSH-OPTIONS]",
		Short:       "Start a cluster on another machine with ssh, and log in to it",
		Long:        initLong,
		Example:     initExamples,
		Annotations: kit.UsesOnly("timeout", "output", "no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			if at := c.ArgsLenAtDash(); at >= 0 {
				args, m.flags.options = args[:at], args[at:]
			}
			if len(args) != 1 {
				return exit.UsageError("muster init takes one machine, such as root@203.0.113.7; see its --help")
			}
			if err := m.chooseContext(args[0]); err != nil {
				return err
			}
			err := m.startOrRecover(c.Context())
			if err == nil || c.Context().Err() != nil {
				return c.Context().Err()
			}
			m.sayWords(err)
			return model.Errorf(model.CodeOf(err), "%s: %w", m.host, err)
		},
	}
	f := c.Flags()
	f.IntVarP(&m.flags.port, "port", "p", 0, "`PORT` of ssh on the machine; 0: that of ssh's configuration")
	f.StringVarP(&m.flags.identity, "identity", "i", "", "`FILE` with the private key for ssh")
	f.StringVar(&m.saved.Name, "name", "", "`NAME` of the context; if unset, HOST")
	f.StringVar(&m.flags.packages, "package", "", "`PATH` of the package to install, or of a directory with packages")
	f.BoolVar(&m.wantsUpgrade, "upgrade", false, "replace the version that is installed; apps keep running")
	m.recovery.declare(f)
	return c
}

// chooseContext prepares the context for a machine, with the key and the options of an earlier run.
func (m *firstMachine) chooseContext(host string) error {
	address, err := remote.ParseAddress(host)
	if err := cmp.Or(m.flags.check([]string{host}), err); err != nil {
		return err
	}
	if m.flags.port != 0 {
		address.Port = strconv.Itoa(m.flags.port)
	}
	m.host = address.Destination()
	m.saved.Server = address.URL()
	config, err := m.LoadConfig()
	if err != nil {
		return err
	}
	isNamed := m.saved.Name != ""
	if m.saved.Name, err = login.ChooseContextName(config, m.saved.Server, m.saved.Name); err != nil {
		return err
	}
	if before := config.Find(m.saved.Name); before != nil {
		if before.Server != m.saved.Server {
			return model.Errorf(model.Conflict, "the context %s is for %s; choose another --name, or remove it first",
				before.Name, output.Redact(before.Server))
		}
		if !isNamed && len(m.flags.options) > 0 && !remote.IsSameRoute(address, before.SSH, m.flags.options) {
			return model.Errorf(model.Conflict, "the context %s reaches this address by another route; give a new "+
				"--name for another machine, or --name %[1]s for the same one", before.Name)
		}
		m.saved = *before
	}
	if len(m.flags.options) > 0 {
		m.saved.SSH = m.flags.options
	}
	if m.flags.identity != "" {
		identity, err := filepath.Abs(m.flags.identity) // later commands run in other directories
		if err != nil {
			return err
		}
		if at := slices.Index(m.saved.SSH, "-i"); at >= 0 && at+1 < len(m.saved.SSH) {
			m.saved.SSH = slices.Delete(m.saved.SSH, at, at+2)
		}
		m.saved.SSH = append(m.saved.SSH, "-i", identity)
	}
	m.tunnel = remote.NewTunnel(address, m.saved.SSH)
	return nil
}

func (m *firstMachine) run(ctx context.Context) error {
	m.begin("check the machine")
	login, err := remote.Examine(ctx, m.tunnel.Login(), m.begin)
	if err != nil {
		return err
	}
	defer login.Close()
	if err := m.startCluster(ctx, login); err != nil {
		return err
	}
	for _, name := range login.Site.Lacks {
		m.warnings = append(m.warnings, "the package "+name+" could not be installed; install it there yourself")
	}
	if err := m.logIn(ctx); err != nil {
		return err
	}
	node, err := m.awaitAgent(ctx, login.Facts.Node, 0)
	if err != nil {
		return err
	}
	if obstacle := findLaunchObstacle(login.Site, node); obstacle != "" {
		return model.Errorf(model.Conflict, "muster is installed, and the context is %s, but no app can run there: %s; "+
			"then run muster init again", m.saved.Name, output.OneLine(obstacle))
	}
	return m.printResult(node)
}

// findLaunchObstacle returns why a node cannot launch instances, or "".
func findLaunchObstacle(site remote.Site, node *client.Node) string {
	for _, c := range node.Conditions {
		if c.Code == model.CannotLaunch {
			return c.Message
		}
	}
	return site.Obstacle
}

// startCluster installs muster if that is needed or wanted, and starts server and agent.
func (m *firstMachine) startCluster(ctx context.Context, login *remote.Connection) error {
	site := login.Site
	if warning := checkFirewall(ctx, m.tunnel, site); warning != "" {
		m.warnings = append(m.warnings, warning)
	}
	own := buildversion.Current()
	// A new cluster needs this version, for its settings.
	suffices := site.Version != "" && site.HasCluster || site.Version == own
	if suffices && !site.Unfinished && !m.wantsUpgrade {
		if site.Version != own || m.flags.packages != "" {
			m.begin("keeps muster " + site.Version + "; --upgrade replaces it")
		}
		return login.Start(m.begin)
	}
	if m.flags.packages == "" && semver.Compare("v"+site.Version, "v"+own) > 0 {
		return model.Errorf(model.Conflict,
			"the machine has muster %s, which is newer than this binary (%s); use that version", site.Version, own)
	}
	payload, err := remote.Choose(login.Facts, m.flags.packages)
	if err != nil {
		return err
	}
	return login.Install(ctx, payload, m.begin)
}

// logIn makes the context the current one. It gets a new key unless the server accepts its present one.
func (m *firstMachine) logIn(ctx context.Context) (err error) {
	if m.saved.Key != "" {
		_, err = login.TryKey(ctx, m.CLI, m.saved)
	}
	if m.saved.Key == "" || model.CodeOf(err) == model.Unauthenticated {
		m.saved.Key, err = remote.CreateKey(ctx, m.tunnel.Login(), m.keyName(), m.begin)
	}
	if err != nil {
		return err
	}
	config, err := m.LoadConfig() // again, because an installation may take minutes
	if err != nil {
		return err
	}
	config.Put(m.saved)
	config.Current = m.saved.Name
	if err := m.SaveConfig(config); err != nil {
		return err
	}
	m.Endpoint = &kit.Endpoint{
		URL:       m.saved.Server,
		Tunnel:    m.tunnel,
		Key:       m.saved.Key,
		KeySource: "context " + m.saved.Name,
	}
	m.UseOtherMachines(m.Endpoint, &m.saved, true)
	if m.api, err = client.New(m.Endpoint.ClientOptions(m.Timeout)); err != nil {
		return err
	}
	_, err = m.api.Whoami(ctx)
	return err
}

// keyName returns the name that the audit log shows for this user.
func (m *firstMachine) keyName() string {
	user, _ := m.Std.LookupEnv("USER")
	if model.CheckName("name", user) != nil {
		return "init"
	}
	return user
}

func (m *firstMachine) printResult(node *client.Node) error {
	for _, name := range []string{"MUSTER_SERVER", "MUSTER_CONTEXT", "MUSTER_KEY", "MUSTER_KEY_FILE"} {
		if value, _ := m.Std.LookupEnv(name); value != "" {
			m.warnings = append(m.warnings, name+" is set, and takes precedence over the new context")
		}
	}
	for _, warning := range m.warnings {
		m.Notify("warning: %s", output.OneLine(warning))
	}
	result := struct {
		Context string       `json:"context"`
		Server  string       `json:"server"`
		Node    *client.Node `json:"node"`
	}{m.saved.Name, m.saved.Server, node}
	return m.PrintResult(result, func(w io.Writer) {
		_, _ = fmt.Fprintf(w, "logged in to %s; the context is %s\n", result.Server, result.Context)
		describe.PrintConditions(m.CLI, w, node.Conditions)
		_, _ = fmt.Fprint(w, m.nextSteps())
	})
}
