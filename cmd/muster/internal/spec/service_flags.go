package spec

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// ServiceFlags are the flags of `service deploy`.
type ServiceFlags struct {
	ExposeFlags
	Launch        InstanceFlags
	Upload        string
	URL, SHA256   string
	Env           Environment
	User, Dir     string
	restart       string
	onCheck       bool
	attempts      int
	window, Drain time.Duration

	StopSignal     string
	SkipImageCheck bool
	Runtime        RuntimeFlags
}

// Declare adds the flags to f.
func (d *ServiceFlags) Declare(f *pflag.FlagSet) {
	d.Launch.Declare(f)
	f.StringVar(&d.Launch.Image, "image", "",
		"`IMAGE` of the new instance: a name, or a reference such as nginx:1.27; if unset, minimal")
	f.StringVar(&d.URL, "url", "",
		"`URL` of the service's files: http, https or file; a tar, tar.gz or tar.zst archive, or one executable")
	f.StringVar(&d.Upload, "upload", "",
		"`FILE` or directory with the service's files, which is sent to the server; -: standard input")
	f.StringVar(&d.SHA256, "sha256", "", "expected SHA-256 `CHECKSUM` of the file at --url or --upload")
	d.Env.Declare(f, "e")
	f.StringVar(&d.User, "user", "",
		"`USER` to run as, with an optional :GROUP; if unset, the image's, or an unprivileged one")
	f.StringVar(&d.Dir, "dir", "",
		"absolute `PATH` of the working directory in the instance; if unset, that of the service's files or image")
	f.StringVar(&d.restart, "restart", "",
		"`WHEN` to restart the service after it exits: always, on-failure or never; if unset, on-failure")
	f.Var(flagvalue.Amount{To: &d.attempts, Kind: "int", Parse: flagvalue.ParseInteger}, "restart-attempts",
		"maximum `NUMBER` of restarts in --restart-window before the service is FAILED; -1: no limit; if unset, 5")
	f.DurationVar(&d.window, "restart-window", 0, "time in which --restart-attempts are counted; if unset, 10m")
	f.BoolVar(&d.onCheck, "restart-on-check", false,
		"also restart the service when a health check stays CRITICAL, within --restart-attempts")
	f.DurationVar(&d.Drain, "drain-for", 0,
		"time that the service continues to run after its entries were removed, before it is stopped; if unset, 5s")
	f.StringVar(&d.StopSignal, "stop-signal", "",
		"`SIGNAL` that asks the service to stop; if unset, the image's, or TERM")
	f.BoolVar(&d.SkipImageCheck, "skip-image-check", false, "ignore the health check of the image")
	d.Runtime.Declare(f)
	d.ExposeFlags.Declare(f)
}

// SplitNameAndCommand separates the optional service name from the command after --.
func SplitNameAndCommand(c *cobra.Command, args []string) (name string, command []string, err error) {
	if at := c.ArgsLenAtDash(); at >= 0 {
		args, command = args[:at], args[at:]
	}
	switch len(args) {
	case 0:
		return "", command, nil
	case 1:
		return args[0], command, nil
	}
	return "", nil, exit.UsageError(
		"unexpected argument %s after the name %s; put the command after --",
		output.Quote(args[1]), output.Quote(args[0]))
}

// BuildInput merges the file and the flags into the input of the API.
func (d *ServiceFlags) BuildInput(
	cli *kit.CLI, f *pflag.FlagSet, name string, command []string,
) (in model.DeployServiceInput, err error) {
	d.Origin = InputOrigin{Flags: f, Name: name != "", Command: len(command) > 0}
	var file deployFile
	if d.File != "" {
		if file, d.Origin.File, err = readDeployFile(cli.Std.In, d.File); err != nil {
			return in, err
		}
	}
	in = file.DeployServiceInput
	if name != "" {
		in.Name = name
	}
	if len(command) > 0 {
		in.Command = command
	}
	d.program(&in)
	d.Runtime.ApplyTo(&in.Runtime)
	if f.Changed("upload") && d.Upload == "" {
		return in, exit.UsageError(
			"--upload is empty; give a directory, a tar file, an executable, or - for standard input")
	}
	if err := d.ChooseUpload(file.Upload, &in); err != nil {
		return in, err
	}
	if f.Changed("drain-for") {
		in.DrainFor = &d.Drain
	}
	if err := d.ApplyRestartPolicy(f, &in); err != nil {
		return in, err
	}
	if err := d.ApplyTo(f, &in); err != nil {
		return in, err
	}
	env, err := d.Env.Load(cli.Std)
	if err != nil {
		return in, err
	}
	in.Env = MergeMaps(in.Env, env)
	if err := d.Launch.applyToService(f, &in); err != nil {
		return in, err
	}
	return in, d.Origin.ExplainError(in.Validate())
}

// program sets the files, the user and the directory.
func (d *ServiceFlags) program(in *model.DeployServiceInput) {
	in.SkipImageCheck = in.SkipImageCheck || d.SkipImageCheck
	for to, text := range map[*string]string{
		&in.DeployURL: d.URL, &in.SHA256: d.SHA256, &in.User: d.User, &in.Dir: d.Dir,
		&in.StopSignal: d.StopSignal,
	} {
		if text != "" {
			*to = text
		}
	}
}

// ChooseUpload sets d.Upload to the path to upload, if any. inFile is the path in the file, which is relative to it.
func (d *ServiceFlags) ChooseUpload(inFile string, in *model.DeployServiceInput) error {
	fromFile := d.Upload == ""
	switch {
	case d.Upload != "" && d.URL != "":
		return exit.UsageError("--upload and --url both name the service's files; remove one")
	case d.Upload == "-" && d.File == "-":
		return exit.UsageError("--upload and --file cannot both read standard input; name a file for one of them")
	case d.Upload != "":
	case d.URL != "" || inFile == "":
		return nil
	case in.DeployURL != "":
		return exit.UsageError("%w",
			d.Origin.File.Errorf("upload", "deployUrl also names the service's files; remove one"))
	case filepath.IsAbs(inFile):
		d.Upload = inFile
	default:
		d.Upload = filepath.Dir(d.File) + "/" + inFile // not cleaned: ./- is a file
	}
	if _, err := os.Stat(d.Upload); err != nil && fromFile {
		const advice = "name a file or directory, relative to this file"
		return exit.UsageError("%w", d.Origin.File.Errorf("upload", "%v; %s", errors.Unwrap(err), advice))
	}
	in.DeployURL = pendingUpload(in.SHA256)
	return nil
}

// ApplyRestartPolicy sets the restart policy.
func (d *ServiceFlags) ApplyRestartPolicy(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	if !slices.ContainsFunc([]string{"restart", "restart-attempts", "restart-window", "restart-on-check"}, f.Changed) {
		return nil
	}
	if in.Restart == nil {
		in.Restart = &model.RestartPolicy{}
	}
	if f.Changed("restart") {
		when, ok := flagvalue.MatchWord(d.restart,
			[]model.RestartWhen{model.RestartAlways, model.RestartOnFailure, model.RestartNever})
		if !ok {
			return exit.UsageError("--restart %s is not supported; use always, on-failure or never",
				output.Quote(d.restart))
		}
		in.Restart.When = when
	}
	if f.Changed("restart-on-check") {
		in.Restart.OnCheck = d.onCheck
	}
	if f.Changed("restart-attempts") {
		if d.attempts == 0 {
			return exit.UsageError(
				"--restart-attempts cannot be 0; use --restart never for no restarts, or -1 for no limit")
		}
		in.Restart.Attempts = d.attempts
	}
	if f.Changed("restart-window") {
		if d.window <= 0 {
			return exit.UsageError("--restart-window %s has to be above 0s; use for example 10m", d.window)
		}
		in.Restart.Window = d.window
	}
	return nil
}
