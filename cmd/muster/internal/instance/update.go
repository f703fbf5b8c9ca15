package instance

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

const updateLong = `Change the settings of an instance, without restarting it or touching its disk. If you
resize a running instance, its node reserves the new size at once, but the new limits
apply only after the next restart or reboot.

To attach or detach a volume, or to change --user-namespace, stop the instance first.
Detaching a volume does not delete its data.`

const updateExamples = `  muster instance update dev --memory 2G
  muster instance update dev --restart on-failure --protected
  muster instance update dev --volume dev-data:/srv
  muster instance update dev --host dev.example,port=80,logins=users.txt`

// lifeCycleFlags are the flags that launch and update share.
type lifeCycleFlags struct {
	restart   string
	stopGrace time.Duration
	protected bool
	nesting   bool
}

func (l *lifeCycleFlags) declare(f *pflag.FlagSet) {
	f.StringVar(&l.restart, "restart", "",
		"`WHEN` to start the instance again after it exits: always, on-failure or never; "+
			"default for a new instance: never")
	f.DurationVar(&l.stopGrace, "stop-grace", 0,
		"time that the instance may take to shut down before it is killed, up to 1h; "+
			"default for a new instance: 90s if it boots systemd, else the agent's --stop-grace")
	f.BoolVar(&l.protected, "protected", false, "refuse to terminate the instance until you set --protected=false")
	f.BoolVar(&l.nesting, "nesting", false, "let a persistent instance run Docker or Podman; applies at its next start")
}

// changes returns the settings that were given.
func (l *lifeCycleFlags) changes(f *pflag.FlagSet) (in model.UpdateInstanceInput, err error) {
	if f.Changed("restart") {
		if in.Restart, err = spec.ParseRestartWhen(l.restart); err != nil {
			return in, exit.UsageError("--restart %s: %w", output.Quote(l.restart), err)
		}
	}
	if f.Changed("stop-grace") {
		in.StopGrace = &l.stopGrace
	}
	if f.Changed("protected") {
		in.Protected = &l.protected
	}
	if f.Changed("nesting") {
		in.Nesting = &l.nesting
	}
	return in, nil
}

func (l *lifeCycleFlags) applyTo(f *pflag.FlagSet, in *model.LaunchInstanceInput) error {
	given, err := l.changes(f)
	in.Restart = cmp.Or(given.Restart, in.Restart)
	in.StopGrace = cmp.Or(given.StopGrace, in.StopGrace)
	if given.Protected != nil {
		in.Protected = *given.Protected
	}
	if given.Nesting != nil {
		in.Nesting = *given.Nesting
	}
	return err
}

type updateFlags struct {
	lifeCycle   lifeCycleFlags
	size        string
	cpu, memory int
	labels      map[string]string
	attached    []string
	detached    []string
	domains     domainFlags
	removeHosts []string
	yes         bool

	userNamespace bool
}

func updateCommand(cli *kit.CLI) *cobra.Command {
	var u updateFlags
	c := &cobra.Command{
		Use:        "update INSTANCE",
		SuggestFor: []string{"resize", "protect", "attach", "detach"},
		Short:      "Resize an instance, protect it, or change its volumes or restart policy",
		Long:       updateLong,
		Example:    updateExamples,
		Args:       kit.ExactArgs(1, kit.InstanceArgument),
		RunE: func(c *cobra.Command, args []string) error {
			in, err := u.input(c.Flags(), args[0])
			if err != nil {
				return err
			}
			api, err := cli.Connect()
			if err != nil {
				return err
			}
			if !u.yes {
				if err := confirmAttachments(c.Context(), cli, api, in); err != nil {
					return err
				}
			}
			warnOfUnknownDomains(c.Context(), cli, api, in)
			i, err := api.UpdateInstance(c.Context(), in)
			if err != nil {
				return (&spec.InputOrigin{Flags: c.Flags()}).ExplainError(err)
			}
			var domains describe.HostList
			if len(in.Hosts)+len(in.RemoveHosts) > 0 {
				domains = await.InstanceHosts(c.Context(), api, i.ID)
			}
			if in.Nesting != nil && i.Status == model.Running {
				cli.Notify("a change of --nesting applies after muster instance restart %s", args[0])
			}
			noteNewVolumes(c.Context(), cli, api, i, in.Volumes)
			consent.PrintInstanceWarnings(c.Context(), cli, api, i.ID)
			return printWithDomains(cli, i, domains, printSettings)
		},
	}
	f := c.Flags()
	f.StringVar(&u.size, "type", "", "`TYPE`, which sets CPU and memory: NANO, MICRO, SMALL, MEDIUM or LARGE")
	f.Var(flagvalue.Amount{To: &u.cpu, Kind: "cpus", Parse: flagvalue.ParseCPUs}, "cpus",
		"CPU limit, a `NUMBER` of cores such as 1.5")
	f.Var(flagvalue.Amount{To: &u.memory, Kind: "size", Parse: flagvalue.ParseMemory}, "memory",
		"memory limit, a `SIZE` such as 3G, or MiB without a unit")
	f.StringToStringVar(&u.labels, "label", nil, "label `KEY=VALUE` to set; may be repeated")
	f.StringArrayVarP(&u.attached, "volume", "v", nil, "volume to attach, as `NAME:/PATH` like at a launch; may be repeated")
	f.StringArrayVar(&u.detached, "remove-volume", nil, "`VOLUME` to detach, by name or path; may be repeated")
	f.BoolVarP(&u.yes, "yes", "y", false, yesUsage)
	f.BoolVar(&u.userNamespace, "user-namespace", false, spec.UserNamespaceUsage)
	u.lifeCycle.declare(f)
	u.domains.declare(f)
	f.StringSliceVar(&u.removeHosts, "remove-host", nil, "`NAME[/PATH]` of a domain to remove; may be repeated")
	return c
}

func (u *updateFlags) input(f *pflag.FlagSet, name string) (model.UpdateInstanceInput, error) {
	in, err := u.lifeCycle.changes(f)
	if err != nil {
		return in, err
	}
	in.Type, in.CPULimit, in.MemLimitMB = model.InstanceType(strings.ToUpper(u.size)), u.cpu, u.memory
	in.SetLabels, in.RemoveVolumes = u.labels, u.detached
	if in.Volumes, err = spec.ParseMounts(u.attached); err != nil {
		return in, err
	}
	if f.Changed("user-namespace") {
		in.UserNamespace = &u.userNamespace
	}
	in.RemoveHosts = u.removeHosts
	if err := u.domains.applyTo(&in.Hosts); err != nil {
		return in, err
	}
	if reflect.ValueOf(in).IsZero() {
		return in, exit.UsageError("there is nothing to change; give for example --memory 2G")
	}
	in.ID = model.InstanceID(name)
	origin := spec.InputOrigin{Flags: f}
	return in, origin.ExplainError(in.Validate())
}

func printSettings(cli *kit.CLI, w io.Writer, i *client.Instance) {
	fields := []string{
		"id", string(i.ID), "name", i.Name, "status", string(i.Status), "labels", output.FormatPairs(i.Labels),
		"type", formatSize(i.Type, i.CPULimit, i.MemLimitMB), "volumes", describe.Mounts(i.Volumes),
	}
	output.PrintFields(w, cli.Painter(), append(fields, settingFields(i)...)...)
}

func formatSize(t model.InstanceType, cpuLimit, memLimitMB int) string {
	return fmt.Sprintf("%s (%d%% of a core, %d MiB)", t, cpuLimit, memLimitMB)
}

// settingFields returns the names and values of the settings that differ from their defaults.
func settingFields(i *client.Instance) (fields []string) {
	if s := i.NextSize; s != nil {
		fields = append(fields, "next type",
			formatSize(s.Type, s.CPULimit, s.MemLimitMB)+", after muster instance restart "+string(i.ID))
	}
	if i.Restart != model.RestartNever {
		fields = append(fields, "restart", strings.ReplaceAll(strings.ToLower(string(i.Restart)), "_", "-"))
	}
	if i.StopGrace != nil {
		fields = append(fields, "stop grace", output.FormatDuration(*i.StopGrace))
	}
	if i.Protected {
		fields = append(fields, "protected", "yes")
	}
	if i.Ephemeral {
		fields = append(fields, "ephemeral", "yes", "expires", output.FormatOptionalTime(i.ExpiresAt))
	}
	if i.MaxLifetime != nil {
		fields = append(fields, "max lifetime", output.FormatDuration(*i.MaxLifetime))
	}
	if i.Nesting {
		fields = append(fields, "nesting", "yes")
	}
	if len(i.SSHKeys) > 0 {
		fields = append(fields, "ssh keys", strconv.Itoa(len(i.SSHKeys)))
	}
	if i.HasUserData {
		fields = append(fields, "user data", cmp.Or(string(userDataStatus(i)), "yes"))
	}
	return append(fields, "starts again", output.FormatOptionalTime(i.RestartAt))
}
