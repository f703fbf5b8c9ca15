package app

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/hostflag"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/spec"
	"github.com/muster-cloud/muster/model"
)

// appFlags are the flags of `muster deploy`. Most of them are shared with `service deploy`.
type appFlags struct {
	service                      spec.ServiceFlags
	flags                        *pflag.FlagSet
	origin                       spec.InputOrigin
	replicas, surge, unavailable int
	deadline                     time.Duration
	beforeDeploy                 string
	hosts, removeHosts           []string
	removeEnv, reset             []string
	temporary                    []string
	size                         sizeFlags
	alerts                       appAlertFlags
	backup                       appBackupFlags
	exclusive, onePerNode        bool
	plan, pull                   bool
}

func (d *appFlags) declare(f *pflag.FlagSet) {
	d.flags = f
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	d.service.Declare(shared)
	usages := map[string]string{
		"type":  "`TYPE` of a replica, which limits and reserves CPU and memory: NANO, MICRO, SMALL, MEDIUM or LARGE",
		"image": "`IMAGE` to run: a name, or a reference such as nginx:1.27; default for a new app: minimal",
		"node":  "the only `NODE` for the replicas, by id or uid",
		"volume": "volume that all replicas mount, as `NAME:/PATH` or /HOST/PATH:/PATH; append :ro for read-only, " +
			"or :shared if several writers are intended",
		"check":      "health check, `KEY=VALUE,…` or none; may be repeated",
		"register":   "entry in the discovery feed, `KEY=VALUE,…` or none; may be repeated",
		"stable-for": "time that a replica has to be healthy before it gets requests; default for a new app: 5s",
		"drain-for":  "time that a replica continues to run after it was withdrawn; default for a new app: 5s",
		"restart": "`WHEN` to restart a replica after it exits: always, on-failure or never; " +
			"default for a new app: always",
		"restart-attempts": "maximum `NUMBER` of restarts in --restart-window; " +
			"default for a new app: -1, which is no limit",
		"file":       "`FILE` with the whole specification, as YAML; -: standard input",
		"request-id": "idempotency `KEY`: a repeated request with the same key returns the same release",
	}
	general := strings.NewReplacer("the new instance", "a replica", "the service", "a replica",
		"if unset,", "default for a new app:")
	shared.VisitAll(func(flag *pflag.Flag) {
		if !slices.Contains([]string{"instance", "queue", "cpus", "memory", "wait", "wait-timeout"}, flag.Name) {
			flag.Usage = cmp.Or(usages[flag.Name], general.Replace(flag.Usage))
			f.AddFlag(flag)
		}
	})
	declareAppWait(f, &d.service.Wait)
	count := func(to *int) pflag.Value { return flagvalue.Amount{To: to, Kind: "int", Parse: flagvalue.ParseInteger} }
	f.Var(count(&d.replicas), "replicas", "`NUMBER` of replicas; default for a new app: 1")
	f.Var(count(&d.surge), "surge",
		"`NUMBER` of new replicas that may start before the old ones have stopped; default for a new app: 1, "+
			"or 0 with a volume")
	f.Var(count(&d.unavailable), "unavailable",
		"`NUMBER` of old replicas that may stop before the new ones are ready; "+
			"default for a new app: 0, or 1 without surge")
	f.DurationVar(&d.deadline, "deadline", 0, "time without progress after which a release fails; "+
		"default for a new app: 5m")
	f.StringVar(&d.beforeDeploy, "before-deploy", "",
		"`COMMAND` that must succeed in an instance of each new release first, such as a migration; '': none")
	f.BoolVar(&d.exclusive, "exclusive", false,
		"never run a replica beside its replacement; without a volume, it stops when its node loses the server")
	f.BoolVar(&d.onePerNode, "one-per-node", false, "let replicas wait rather than put two on a node")
	f.StringArrayVar(&d.temporary, "temporary-volume", nil,
		"`PATH` of an image's VOLUME whose files may be deleted with each replica, or none; may be repeated; "+
			"default for a new app: /tmp")
	f.StringArrayVar(&d.hosts, "host", nil,
		"serve HTTPS for `NAME[/PATH][,KEY=VALUE,…]`; adds or changes this domain; may be repeated")
	f.StringSliceVar(&d.removeHosts, "remove-host", nil, "`NAME[/PATH]` of a domain to remove; may be repeated")
	d.size.declare(f)
	d.alerts.declare(f)
	d.backup.declare(f)
	f.StringSliceVar(&d.removeEnv, "remove-env", nil, "`NAME` of an environment variable to remove; may be repeated")
	f.StringSliceVar(&d.reset, "reset", nil,
		"`SETTING` to return to its default, such as command or volume; may be repeated")
	f.BoolVar(&d.plan, "plan", false, "print what would change and where replicas would run, and deploy nothing")
	f.BoolVar(&d.pull, "pull", false, "pull the image first even if the server has it, for a tag that has moved")
}

// input merges the file and the flags into the input of the API.
func (d *appFlags) input(
	cli *kit.CLI, f *pflag.FlagSet, path string, command []string,
) (in model.DeployAppInput, err error) {
	s := &d.service
	d.origin = spec.InputOrigin{Flags: f, Name: path != "", Command: len(command) > 0, ReplacesLists: true}
	upload := ""
	if s.File != "" {
		if in, upload, d.origin.File, err = readAppFile(cli.Std.In, s.File); err != nil {
			return in, err
		}
	}
	if project, name, ok := strings.Cut(path, "/"); ok {
		in.Project, in.Name = project, name
	} else if in.Name = cmp.Or(path, in.Name); in.Name == "" {
		return in, exit.UsageError("the name of the app is missing; write for example muster deploy web --image nginx")
	}
	if len(command) > 0 {
		in.Command = command
	}
	if err := d.files(&in, upload); err != nil {
		return in, err
	}
	if err := d.instance(&in); err != nil {
		return in, err
	}
	spec.NoteLostQuotes(cli, s.Checks)
	if err := d.exposure(&in); err != nil {
		return in, err
	}
	if err := d.rollout(&in); err != nil {
		return in, err
	}
	if err := d.applyHosts(&in); err != nil {
		return in, err
	}
	env, err := s.Env.Load(cli.Std)
	if err != nil {
		return in, err
	}
	in.Env, in.RemoveEnv, in.RequestID = spec.MergeMaps(in.Env, env), d.removeEnv, s.RequestID
	in.RequiredEnv = s.Env.NamesFromFiles()
	return in, d.origin.ExplainError(in.Validate())
}

// set points a setting to the value of a flag, if that flag was given.
func set[T any](f *pflag.FlagSet, flag string, setting **T, value T) {
	if f.Changed(flag) {
		*setting = &value
	}
}

// files sets what replicas run. inFile is the file's path to upload.
func (d *appFlags) files(in *model.DeployAppInput, inFile string) error {
	f, s := d.flags, &d.service
	if f.Changed("upload") && s.Upload == "" {
		return exit.UsageError(
			"--upload is empty; give a directory, a tar file, an executable, or - for standard input")
	}
	set(f, "image", &in.Image, s.Launch.Image)
	set(f, "url", &in.DeployURL, s.URL)
	set(f, "sha256", &in.SHA256, s.SHA256)
	set(f, "user", &in.User, s.User)
	set(f, "dir", &in.Dir, s.Dir)
	set(f, "stop-signal", &in.StopSignal, s.StopSignal)
	s.Runtime.ApplyTo(&in.Runtime)
	in.Entrypoint = s.Launch.EntrypointOr(f, in.Entrypoint)
	var files model.DeployServiceInput
	if in.DeployURL != nil {
		files.DeployURL = *in.DeployURL
	}
	s.Origin.File = d.origin.File
	return s.ChooseUpload(inFile, &files)
}

// instance sets the size and the place of replicas.
func (d *appFlags) instance(in *model.DeployAppInput) (err error) {
	f, n := d.flags, &d.service.Launch
	if f.Changed("type") {
		in.Type, in.CPULimit, in.MemLimitMB = new(model.InstanceType(strings.ToUpper(n.Size))), nil, nil
	}
	d.size.applyTo(f, &in.AppSettings)
	set(f, "disk", &in.DiskLimitMB, n.Disk)
	set(f, "node", &in.NodeID, n.Node)
	if f.Changed("label") {
		in.Labels = n.Labels
	}
	if f.Changed("selector") {
		in.NodeSelector = n.Selector
	}
	if f.Changed("capability") {
		in.Capabilities = n.Capabilities
	}
	asGiven := func(path string) (string, error) { return path, nil }
	in.TemporaryVolumes, _ = readList(d.temporary, in.TemporaryVolumes, asGiven)
	if f.Changed("volume") {
		in.Volumes, err = spec.ParseMounts(n.Volumes)
	}
	return err
}

// exposure sets port, checks and entries.
func (d *appFlags) exposure(in *model.DeployAppInput) (err error) {
	f, s := d.flags, &d.service
	set(f, "port", &in.Port, s.Port)
	set(f, "stable-for", &in.StableFor, s.StableFor)
	set(f, "drain-for", &in.DrainFor, s.Drain)
	set(f, "require-reachable", &in.RequireReachable, s.RequireReachable)
	set(f, "skip-image-check", &in.SkipImageCheck, s.SkipImageCheck)
	none, err := s.ApplyPorts(&in.Publish, &in.Runtime.Ports)
	if err != nil {
		return err
	}
	if none {
		in.Reset = append(in.Reset, "publish")
	}
	if in.Checks, err = readList(s.Checks, in.Checks, spec.ParseCheck); err != nil {
		return err
	}
	in.RegisterWhenStable, err = readList(s.Entries, in.RegisterWhenStable, spec.ParseRegistration)
	return err
}

// applyHosts applies the flags for hosts to those of the file.
func (d *appFlags) applyHosts(in *model.DeployAppInput) (err error) {
	in.RemoveHosts = d.removeHosts
	for _, text := range d.removeHosts {
		in.Hosts = slices.DeleteFunc(in.Hosts, func(h model.HostInput) bool { return hostflag.Same(h.Host, text) })
	}
	inFile := len(in.Hosts)
	for _, text := range d.hosts {
		if in.Hosts, err = hostflag.Merge(in.Hosts, text); err != nil {
			return err
		}
	}
	for k := inFile; k < len(in.Hosts); k++ {
		in.Hosts[k].Pinned = new(true) // or the next file would remove the domain
	}
	return nil
}

// readList parses the values of a repeated flag. It returns inFile without any, and an empty list for none.
func readList[T any](texts []string, inFile []T, read func(string) (T, error)) ([]T, error) {
	if len(texts) == 0 {
		return inFile, nil
	}
	list := []T{}
	if len(texts) == 1 && strings.EqualFold(texts[0], "none") {
		return list, nil
	}
	for _, text := range texts {
		element, err := read(text)
		if err != nil {
			return nil, err
		}
		list = append(list, element)
	}
	return list, nil
}

// rollout sets the number of replicas, how they are replaced, and what to reset.
func (d *appFlags) rollout(in *model.DeployAppInput) error {
	f := d.flags
	set(f, "replicas", &in.Replicas, d.replicas)
	set(f, "surge", &in.Surge, d.surge)
	set(f, "unavailable", &in.Unavailable, d.unavailable)
	set(f, "deadline", &in.Deadline, d.deadline)
	set(f, "exclusive", &in.Exclusive, d.exclusive)
	set(f, "one-per-node", &in.OnePerNode, d.onePerNode)
	d.alerts.onto(f, &in.AlertSettings)
	err := cmp.Or(setCommand(f, "before-deploy", &in.BeforeDeploy, d.beforeDeploy),
		d.backup.onto(f, &in.BackupSettings))
	if err != nil {
		return err
	}
	fields := map[string]string{}
	for _, field := range model.AppSettingNames() {
		if flag, _ := spec.FlagOfField(field); flag != "" {
			fields[strings.ToLower(strings.TrimPrefix(flag, "--"))] = field
		}
	}
	fields["publish"] = "publish" // it resets the list too, and every server knows it
	fields["upload"] = "deployUrl"
	for _, word := range d.reset {
		field := fields[strings.ToLower(strings.TrimPrefix(word, "--"))]
		if slices.Contains(model.AppSettingNames(), word) {
			field = word
		} else if field == "" {
			return exit.UsageError("--reset %s is not a setting; use %s",
				output.Quote(word), output.JoinWords(slices.Sorted(maps.Keys(fields)), "or"))
		}
		in.Reset = append(in.Reset, field)
	}
	return nil
}

func (d *appFlags) changesRestart() bool {
	flags := []string{"restart", "restart-attempts", "restart-window", "restart-on-check"}
	return slices.ContainsFunc(flags, d.flags.Changed)
}

// restart applies the flags of the restart policy to that of the file, else to that of the current release, if any.
func (d *appFlags) restart(in *model.DeployAppInput, current *client.Release) error {
	if !d.changesRestart() {
		return nil
	}
	policy := model.DeployServiceInput{Restart: in.Restart}
	if current != nil {
		policy.Restart = &current.Spec.Restart
	} else if in.Restart == nil {
		policy.Restart = &model.RestartPolicy{When: model.RestartAlways, Attempts: -1}
	}
	err := d.service.ApplyRestartPolicy(d.flags, &policy)
	in.Restart = policy.Restart
	return err
}
