package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/imagepull"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/internal/text/schedule"
	"github.com/muster-cloud/muster/model"
)

const createLong = `Create a job, and print its next three times. Each run gets a new instance. With --app,
that has the image, environment variables, secrets, volumes and networks of the app's
newest release that has neither failed nor been rolled back. COMMAND runs without the
image's entrypoint; without COMMAND, the job runs what the app or the image does.

A schedule has the five fields of cron: minute, hour, day, month and weekday. It can also
be @hourly, @daily, @weekly, @monthly, @yearly, or an interval such as '@every 10m'.
A run that fails or is missed is a problem in muster why, and so an alert.`

const createExamples = `  muster job create cleanup --app shop/web --schedule '0 3 * * *' -- ./manage cleanup
  muster job create shop/ping --image alpine --schedule @hourly -- wget -qO- web/cron`

type createFlags struct {
	in                 model.JobInput
	env                spec.Environment
	volumes, secretEnv []string
	replace            bool
}

func createCommand(cli *kit.CLI) *cobra.Command {
	var flags createFlags
	command := &cobra.Command{
		Use:         "create [PROJECT/]NAME [-- COMMAND...]",
		Short:       "Create a job that runs a command of an app or an image on a schedule",
		Long:        createLong,
		Example:     createExamples,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			in, err := flags.buildInput(cli, c, args)
			if err != nil {
				return err
			}
			create := func(api *client.Client, ctx context.Context) (*model.Job, error) {
				j, err := imagepull.CallAfterPull(ctx, cli, api, in.Image, func() (*model.Job, error) {
					return api.CreateJob(ctx, in, flags.replace)
				})
				if err == nil && len(in.Volumes) > 0 {
					warnings, _ := api.JobWarnings(ctx, j.Path()) // the job exists in any case
					consent.PrintWarnings(cli, warnings)
				}
				return j, err
			}
			return nameFlag(kit.PrintQuery(c.Context(), cli, create, func(w io.Writer, j *model.Job) {
				printSchedule(w, j)
				noteApplied(cli, j)
			}))
		},
	}
	flags.declare(command.Flags())
	return command
}

func (o *createFlags) declare(f *pflag.FlagSet) {
	f.StringVar(&o.in.App, "app", "", "`APP` in whose release the command runs")
	f.StringVar(&o.in.Image, "image", "", "`IMAGE` in which the command runs, in place of --app")
	f.StringVar(&o.in.Schedule, "schedule", "", "`SCHEDULE` such as '0 3 * * *'; if unset, it runs only on request")
	f.StringVar(&o.in.TimeZone, "time-zone", "UTC", "time `ZONE` of the schedule, such as Europe/Berlin")
	f.DurationVar(&o.in.TimeLimit, "time-limit", time.Hour, "time after which an attempt is stopped and has failed")
	f.DurationVar(&o.in.StartWithin, "start-within", time.Hour, "how late a run may start before it is missed")
	f.IntVar(&o.in.Retries, "retries", 0, "`NUMBER` of further attempts after a failure, at most 10")
	f.BoolVar(&o.in.Overlap, "overlap", false, "let a run start while another is still running")
	f.BoolVar(&o.in.UserNamespace, "user-namespace", false, spec.UserNamespaceUsage)
	f.BoolVar(&o.replace, "replace", false, "replace all settings of an existing job; it keeps its history")
	f.StringVar(&o.in.User, "user", "", "`USER` of the command; if unset, that of the app or the image")
	f.Var(flagvalue.Amount{To: &o.in.CPULimit, Kind: "cpus", Parse: flagvalue.ParseCPUs}, "cpus",
		"CPU limit, a `NUMBER` of cores such as 1.5; if unset, that of the app, or of a new app")
	f.Var(flagvalue.Amount{To: &o.in.MemLimitMB, Kind: "size", Parse: flagvalue.ParseMemory}, "memory",
		"memory limit, a `SIZE` such as 3G; if unset, that of the app, or of a new app")
	o.env.Declare(f, "e")
	f.StringArrayVarP(&o.volumes, "volume", "v", nil, "with --image: volume to mount, as `NAME:/PATH`; may be repeated")
	f.StringArrayVar(&o.in.Secrets, "secret", nil, "with --image: `SECRET` to mount in /run/secrets; may be repeated")
	f.StringArrayVar(&o.secretEnv, "secret-env", nil,
		"with --image: environment variable with the value of a secret, as `VAR=NAME`; may be repeated")
}

func (o *createFlags) buildInput(cli *kit.CLI, c *cobra.Command, args []string) (in model.JobInput, err error) {
	in = o.in
	in.Name, in.Command, err = spec.SplitNameAndCommand(c, args)
	switch {
	case err != nil && in.Schedule != "" && !strings.Contains(in.Schedule, " "):
		return in, exit.UsageError("%w, and quote the schedule, as in --schedule '0 3 * * *'", err)
	case err != nil:
		return in, err
	case in.Name == "":
		return in, exit.UsageError("the name of the job is missing; see muster job create --help")
	case (in.App == "") == (in.Image == ""):
		return in, exit.UsageError("a job needs either --app or --image; give one of them")
	case in.Schedule == "" && c.Flags().Changed("schedule"):
		return in, exit.UsageError("--schedule is empty; omit it for a job that runs only on request")
	case in.TimeLimit == 0 || in.StartWithin == 0:
		return in, exit.UsageError("--time-limit and --start-within cannot be turned off; use up to 168h")
	}
	if project, name, ok := strings.Cut(in.Name, "/"); ok {
		in.Project, in.Name = project, name
	}
	in.SecretEnv = model.Map{}
	for _, entry := range o.secretEnv {
		variable, name, ok := strings.Cut(entry, "=")
		if !ok {
			return in, exit.UsageError("--secret-env takes VAR=NAME, such as PGPASSWORD=db-password")
		}
		in.SecretEnv[variable] = name
	}
	if in.Volumes, err = spec.ParseMounts(o.volumes); err != nil {
		return in, err
	}
	in.Env, err = o.env.Load(cli.Std)
	return in, err
}

// nameFlag replaces the field at the start of an error by its flag.
func nameFlag(err error) error {
	known, ok := errors.AsType[*model.Error](err)
	if !ok {
		return err
	}
	own := map[string]string{
		"app": "--app", "schedule": "--schedule", "timeZone": "--time-zone",
		"timeLimit": "--time-limit", "startWithin": "--start-within", "retries": "--retries",
	}
	field := strings.TrimPrefix(known.Field, "job.")
	flag, _ := spec.FlagOfField(field)
	message, hasField := strings.CutPrefix(known.Message, field+": ")
	if flag = cmp.Or(own[field], flag); flag == "" || !hasField {
		return err
	}
	named := *known
	named.Message = flag + ": " + message
	return &named
}

func printSchedule(w io.Writer, j *model.Job) {
	if j.Schedule == "" {
		_, _ = fmt.Fprintf(w, "the job %s has no schedule; start it with muster job run %[1]s\n", j.Path())
		return
	}
	_, _ = fmt.Fprintf(w, "the job %s runs next on\n", j.Path())
	for _, t := range j.NextTimes {
		_, _ = fmt.Fprintf(w, "  %s\n", schedule.Format(t, j.TimeZone))
	}
}
