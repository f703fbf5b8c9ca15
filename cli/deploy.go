package cli

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

const deployLong = `Deploy a service into an instance. Its files come from --url, or from this machine with
--upload. The node puts them into the instance, runs the command, checks it, and
restarts it as --restart says. --instance names an existing instance. --type, or --cpus
and --memory, launch a new instance for the service; it is terminated when the service
is removed, and its volumes remain.

Without --url and --upload, the service runs the entrypoint of an OCI --image, which the
server pulls if it lacks it. The image also has the defaults of the command, --user,
--dir, --port, --stop-signal and --check.

--check KEY=VALUE,… adds a health check. Separate the keys with commas or blanks, and
quote values that contain them:
  kind=http    path=/ port= tls status= body= skip-verify
  kind=tcp     port=
  kind=exec    command="/bin/check -w 10", run in the instance; exit codes 0 to 3 as for Nagios plugins
  kind=healthcheck  command=…, as in Docker: with the service's variables; only exit code 0 is OK
  kind=ttl     reported by the service itself, with muster service check
All kinds have name= interval=10s timeout=5s tries=1 pause= initial-delay= start-period=
fail-after=1 pass-after=1.

--register KEY=VALUE,… publishes an entry in the discovery feed while the service is
healthy, with the keys cluster= protocol= service= address= port= priority= ttl=
annotation.KEY=.

--file reads all of this from YAML, with the field names of DeployServiceInput in the
GraphQL schema. There, --url is deployUrl, and the restart policy is an object; cpus,
memory, disk and upload are written as for the flags. Flags override the file; checks,
entries, volumes, labels and variables are added to those in the file.`

const deployExamples = `  muster service deploy web --type NANO --url https://example.org/web.tar.gz --sha256 9f86d0… \
    --port 8080 --publish any --check 'kind=http path=/healthz interval=5s' --wait -- ./web -listen :8080
  muster service deploy site --type SMALL --image nginx --publish any --wait
  muster service deploy files --instance i-7 --port 80 --publish 30080 -- httpd -f -p 80 -h /srv
  DB_PASSWORD=… muster service deploy api --instance i-7 --env DB_PASSWORD --env-file api.env -- /opt/api
  muster service deploy shop --cpus 1.5 --memory 3G --volume shop:/data --upload ./build -- ./shop
  muster service deploy -f web.yaml --wait`

// exposeFlags are the flags that `service deploy` and `service register` share.
type exposeFlags struct {
	instance, publish, requestID, file string
	port                               int
	checks, entries                    []string
	stableFor                          time.Duration
	requireReachable                   bool
	wait                               waitFlags
	origin                             inputOrigin
}

func (x *exposeFlags) declare(f *pflag.FlagSet) {
	f.StringVar(&x.instance, "instance", "", "`INSTANCE` to use")
	f.Var(amountValue{&x.port, "int", readInteger}, "port", "`PORT` on which the service listens in the instance")
	f.StringVar(&x.publish, "publish", "",
		"`PORT` on the node that is forwarded to the service: a number, or any for a free one; append /udp for UDP; "+
			"with ADDRESS: before it, other machines reach it at this address of the node, 0.0.0.0: at all")
	f.StringArrayVar(&x.checks, "check", nil, "health check, `KEY=VALUE,…` as described above; may be repeated")
	f.StringArrayVar(&x.entries, "register", nil,
		"entry in the discovery feed while the service is healthy, `KEY=VALUE,…` as described above; may be repeated")
	f.DurationVar(&x.stableFor, "stable-for", 0,
		"time that the service has to be healthy before its entries are published")
	f.BoolVar(&x.requireReachable, "require-reachable", false,
		"remove the entries while other hosts cannot reach the published port")
	f.StringVarP(&x.file, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
	f.StringVar(&x.requestID, "request-id", "",
		"idempotency `KEY`: a repeated request with the same key returns the same service; if unset, random")
	x.wait.declare(f)
}

// onto applies the flags to an input, which is empty or comes from a file.
func (x *exposeFlags) onto(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	if x.instance != "" {
		in.InstanceID = new(model.InstanceID(x.instance))
	}
	if f.Changed("port") {
		in.Port = x.port
	}
	if x.publish != "" {
		published, err := readPublished(x.publish)
		if err != nil {
			return err
		}
		in.Publish = &published
	}
	for _, text := range x.checks {
		check, err := readCheck(text)
		if err != nil {
			return err
		}
		in.Checks = append(in.Checks, check)
	}
	for _, text := range x.entries {
		entry, err := readRegistration(text)
		if err != nil {
			return err
		}
		in.RegisterWhenStable = append(in.RegisterWhenStable, entry)
	}
	if f.Changed("stable-for") {
		in.StableFor = x.stableFor
	}
	if f.Changed("require-reachable") {
		in.RequireReachable = x.requireReachable
	}
	if x.requestID != "" {
		in.RequestID = x.requestID
	}
	if in.RequestID == "" {
		in.RequestID = rand.Text()
	}
	return nil
}

// readPublished parses 8080, 8080/udp, any or any/udp, each also after an address as in 0.0.0.0:8080.
func readPublished(text string) (model.Published, error) {
	number, protocol, hasProtocol := strings.Cut(text, "/")
	p := model.Published{Protocol: model.TCP}
	if hasProtocol {
		word, ok := oneWord(protocol, []model.PortProtocol{model.TCP, model.UDP})
		if !ok {
			return p, usageError(
				"--publish %s: the protocol %s is not supported; use tcp or udp", quote(text), quote(protocol))
		}
		p.Protocol = word
	}
	if colon := strings.LastIndexByte(number, ':'); colon >= 0 {
		at := addressValue("")
		if err := at.Set(number[:colon]); err != nil {
			return p, usageError("--publish %s: %s: %w", quote(text), quote(number[:colon]), err)
		}
		p.Address, number = string(at), number[colon+1:]
	}
	if number == "" || strings.EqualFold(number, "any") {
		return p, nil
	}
	var err error
	if p.Port, err = strconv.Atoi(number); err != nil || p.Port < 1 || p.Port > 65535 {
		return p, usageError(
			"--publish %s: %s is not a port; use 1 to 65535, or any for a free one", quote(text), quote(number))
	}
	return p, nil
}

// deployFlags are the flags of `service deploy`.
type deployFlags struct {
	exposeFlags
	launch        instanceFlags
	upload        string
	url, sha256   string
	env           environment
	user, dir     string
	restart       string
	onCheck       bool
	attempts      int
	window, drain time.Duration

	stopSignal     string
	skipImageCheck bool
}

func (a *app) serviceDeployCommand() *cobra.Command {
	var d deployFlags
	c := &cobra.Command{
		Use: "deploy [NAME] [-- COMMAND...]", Short: "Deploy a service into an instance", Long: deployLong, Example: deployExamples,
		RunE: func(c *cobra.Command, args []string) error {
			name, command, err := nameAndCommand(c, args)
			if err != nil {
				return err
			}
			input, err := d.input(a, c.Flags(), name, command)
			if err != nil {
				return err
			}
			api, err := a.connect()
			if err != nil {
				return err
			}
			if d.upload != "" {
				if err := a.upload(c.Context(), api, d.upload, &input); err != nil {
					return err
				}
			}
			service, err := withImage(c.Context(), a, api, input.Image, func() (*client.Service, error) {
				return api.DeployService(c.Context(), input)
			})
			if err != nil {
				return d.origin.explain(err)
			}
			a.warnOfInstance(c.Context(), api, service.InstanceID, input.Volumes)
			return a.finishService(c.Context(), api, service, d.wait.service(serviceHealthy))
		},
	}
	d.declare(c.Flags())
	return c
}

func (d *deployFlags) declare(f *pflag.FlagSet) {
	d.launch.declare(f)
	f.StringVar(&d.launch.image, "image", "",
		"`IMAGE` of the new instance: a name, or a reference such as nginx:1.27; if unset, minimal")
	f.StringVar(&d.url, "url", "",
		"`URL` of the service's files: http, https or file; a tar, tar.gz or tar.zst archive, or one executable")
	f.StringVar(&d.upload, "upload", "",
		"`FILE` or directory with the service's files, which is sent to the server; -: standard input")
	f.StringVar(&d.sha256, "sha256", "", "expected SHA-256 `CHECKSUM` of the file at --url or --upload")
	d.env.declare(f, "e")
	f.StringVar(&d.user, "user", "",
		"`USER` to run as, with an optional :GROUP; if unset, the image's, or an unprivileged one")
	f.StringVar(&d.dir, "dir", "",
		"absolute `PATH` of the working directory in the instance; if unset, the directory of the service's files")
	f.StringVar(&d.restart, "restart", "",
		"`WHEN` to restart the service after it exits: always, on-failure or never; if unset, on-failure")
	f.Var(amountValue{&d.attempts, "int", readInteger}, "restart-attempts",
		"maximum `NUMBER` of restarts in --restart-window before the service is FAILED; -1: no limit; if unset, 5")
	f.DurationVar(&d.window, "restart-window", 0, "time in which --restart-attempts are counted; if unset, 10m")
	f.BoolVar(&d.onCheck, "restart-on-check", false,
		"also restart the service when a health check stays CRITICAL, within --restart-attempts")
	f.DurationVar(&d.drain, "drain-for", 0,
		"time that the service continues to run after its entries were removed, before it is stopped; if unset, 5s")
	f.StringVar(&d.stopSignal, "stop-signal", "",
		"`SIGNAL` that asks the service to end; if unset, the image's, or TERM")
	f.BoolVar(&d.skipImageCheck, "skip-image-check", false, "ignore the health check of the image")
	d.exposeFlags.declare(f)
}

// nameAndCommand separates the optional service name from the command after --.
func nameAndCommand(c *cobra.Command, args []string) (name string, command []string, err error) {
	if at := c.ArgsLenAtDash(); at >= 0 {
		args, command = args[:at], args[at:]
	}
	switch len(args) {
	case 0:
		return "", command, nil
	case 1:
		return args[0], command, nil
	}
	return "", nil, usageError(
		"unexpected argument %s after the name %s; put the command after --", quote(args[1]), quote(args[0]))
}

// input merges the file and the flags into the input of the API.
func (d *deployFlags) input(a *app, f *pflag.FlagSet, name string, command []string) (in model.DeployServiceInput, err error) {
	d.origin = inputOrigin{flags: f, name: name != "", command: len(command) > 0}
	var file deployFile
	if d.file != "" {
		if file, d.origin.file, err = readDeployFile(a.std.In, d.file); err != nil {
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
	if f.Changed("upload") && d.upload == "" {
		return in, usageError("--upload is empty; give a directory, a tar file, an executable, or - for standard input")
	}
	if err := d.chooseUpload(file.Upload, &in); err != nil {
		return in, err
	}
	if f.Changed("drain-for") {
		in.DrainFor = &d.drain
	}
	if err := d.restarts(f, &in); err != nil {
		return in, err
	}
	if err := d.onto(f, &in); err != nil {
		return in, err
	}
	env, err := d.env.load(a.std)
	if err != nil {
		return in, err
	}
	in.Env = overlaid(in.Env, env)
	if err := d.launch.ontoService(f, &in); err != nil {
		return in, err
	}
	d.origin.service = in
	return in, d.origin.explain(in.Validate())
}

// program sets the files, the user and the directory.
func (d *deployFlags) program(in *model.DeployServiceInput) {
	in.SkipImageCheck = in.SkipImageCheck || d.skipImageCheck
	for to, text := range map[*string]string{
		&in.DeployURL: d.url, &in.SHA256: d.sha256, &in.User: d.user, &in.Dir: d.dir,
		&in.StopSignal: d.stopSignal,
	} {
		if text != "" {
			*to = text
		}
	}
}

// chooseUpload sets d.upload to the path to upload, if any. inFile is the path in the file, which is relative to it.
func (d *deployFlags) chooseUpload(inFile string, in *model.DeployServiceInput) error {
	fromFile := d.upload == ""
	switch {
	case d.upload != "" && d.url != "":
		return usageError("--upload and --url both name the service's files; remove one")
	case d.upload == "-" && d.file == "-":
		return usageError("--upload and --file cannot both read standard input; name a file for one of them")
	case d.upload != "":
	case d.url != "" || inFile == "":
		return nil
	case in.DeployURL != "":
		return usageError("%w", d.origin.file.Errorf("upload", "deployUrl also names the service's files; remove one"))
	case filepath.IsAbs(inFile):
		d.upload = inFile
	default:
		d.upload = filepath.Dir(d.file) + "/" + inFile // not cleaned: ./- is a file
	}
	if _, err := os.Stat(d.upload); err != nil && fromFile {
		const advice = "name a file or directory, relative to this file"
		return usageError("%w", d.origin.file.Errorf("upload", "%v; %s", errors.Unwrap(err), advice))
	}
	in.DeployURL = pendingUpload(in.SHA256)
	return nil
}

// restarts sets the restart policy.
func (d *deployFlags) restarts(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	if !slices.ContainsFunc([]string{"restart", "restart-attempts", "restart-window", "restart-on-check"}, f.Changed) {
		return nil
	}
	if in.Restart == nil {
		in.Restart = &model.RestartPolicy{}
	}
	if f.Changed("restart") {
		when, ok := oneWord(d.restart, []model.RestartWhen{model.RestartAlways, model.RestartOnFailure, model.RestartNever})
		if !ok {
			return usageError("--restart %s is not supported; use always, on-failure or never", quote(d.restart))
		}
		in.Restart.When = when
	}
	if f.Changed("restart-on-check") {
		in.Restart.OnCheck = d.onCheck
	}
	if f.Changed("restart-attempts") {
		if d.attempts == 0 {
			return usageError("--restart-attempts cannot be 0; use --restart never for no restarts, or -1 for no limit")
		}
		in.Restart.Attempts = d.attempts
	}
	if f.Changed("restart-window") {
		if d.window <= 0 {
			return usageError("--restart-window %s has to be above 0s; use for example 10m", d.window)
		}
		in.Restart.Window = d.window
	}
	return nil
}
