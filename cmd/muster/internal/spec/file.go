package spec

import (
	"cmp"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/internal/text/units"
	"github.com/muster-cloud/muster/model"
)

// maxInputFile is the maximum size of the file of a service or an instance, in bytes.
const maxInputFile = 1 << 20

// LimitKeys are the keys of a file that take limits as the flags of the same names do.
type LimitKeys struct {
	CPUs   int `json:"cpus"`
	Memory int `json:"memory"`
	Disk   int `json:"disk"`
}

// ApplyTo copies the limits to their fields in the input of the API, which a file can also set directly.
func (k LimitKeys) ApplyTo(file *yamlfile.File, cpu, memory, disk *int) error {
	for _, keys := range [][2]string{{"cpus", "cpuLimit"}, {"memory", "memLimitMb"}, {"disk", "diskLimitMb"}} {
		if file.Has(keys[0]) && file.Has(keys[1]) {
			return exit.UsageError("%w", file.Errorf(keys[0], "%s sets the same limit; remove one", keys[1]))
		}
	}
	*cpu, *memory, *disk = cmp.Or(k.CPUs, *cpu), cmp.Or(k.Memory, *memory), cmp.Or(k.Disk, *disk)
	return nil
}

// ReadLaunchFile reads the file of `instance launch`.
func ReadLaunchFile(stdin io.Reader, name string) (model.LaunchInstanceInput, *yamlfile.File, error) {
	var in struct {
		model.LaunchInstanceInput
		LimitKeys
	}
	rules := InputFileRules()
	rules["restart"] = yamlfile.Field{Example: "always", Parse: parsedBy(ParseRestartWhen)}
	AddHostRules(rules)
	file, err := DecodeFile(stdin, name, &in, rules)
	if err == nil {
		err = in.ApplyTo(file, &in.CPULimit, &in.MemLimitMB, &in.DiskLimitMB)
	}
	return in.LaunchInstanceInput, file, err
}

// HostProtocols returns what the ingress can speak to replicas and instances.
func HostProtocols() []model.HostProtocol {
	return []model.HostProtocol{model.HostHTTP, model.HostH2C, model.HostHTTPS}
}

// AddHostRules adds the rules for the key hosts of a file.
func AddHostRules(rules map[string]yamlfile.Field) {
	rules["hosts.protocol"] = yamlfile.Enum(HostProtocols()...)
	rules["hosts"] = yamlfile.Field{
		Example: "shop.example",
		Parse:   func(text string) (any, error) { return model.HostInput{Host: text}, nil },
	}
}

// deployFile is the content of the file of `service deploy`.
type deployFile struct {
	model.DeployServiceInput
	LimitKeys
	Upload string              `json:"upload"`
	Ports  []model.PortMapping `json:"ports"`
}

// readDeployFile reads the file of `service deploy`.
func readDeployFile(stdin io.Reader, name string) (in deployFile, file *yamlfile.File, err error) {
	if file, err = DecodeFile(stdin, name, &in, InputFileRules()); err != nil {
		return in, nil, err
	}
	CompleteExposure(in.Publish, in.Checks)
	if err := in.ApplyTo(file, &in.CPULimit, &in.MemLimitMB, &in.DiskLimitMB); err != nil {
		return in, file, err
	}
	return in, file, MovePorts(file, in.Ports, &in.Runtime)
}

// CompleteExposure sets the defaults of --publish and --check for keys that a file leaves out.
func CompleteExposure(publish *model.Published, checks []model.Check) {
	if publish != nil {
		publish.Protocol = cmp.Or(publish.Protocol, model.TCP)
	}
	for i := range checks {
		completeCheck(&checks[i])
	}
}

// DecodeFile decodes the YAML file name, or stdin for -, into to. The result locates keys for later errors.
func DecodeFile(
	stdin io.Reader, name string, to any, rules map[string]yamlfile.Field,
) (*yamlfile.File, error) {
	text, err := readInputFile(stdin, name)
	if err != nil {
		return nil, err
	}
	file, err := yamlfile.Decode("--file "+name, text, to, yamlfile.Options{Fields: rules})
	return file, explainDecodeError(name, text, err)
}

func readInputFile(stdin io.Reader, name string) (text []byte, err error) {
	if name == "-" {
		text, err = textfile.ReadFrom(stdin, "standard input", maxInputFile)
	} else {
		text, err = textfile.Read(name, maxInputFile)
	}
	if err != nil {
		return nil, exit.UsageError("--file: %w", err)
	}
	return text, nil
}

func explainDecodeError(name string, text []byte, err error) error {
	switch {
	case err == nil:
		return nil
	case composeKey().Match(text):
		return refuseComposeFile(name)
	case errors.Is(err, yamlfile.ErrEmpty):
		return exit.UsageError("%w; write for example name: web", err)
	}
	return exit.UsageError("%w", err)
}

// InputFileRules returns the rules for the keys of all files. Zero is refused where the API would replace it by a
// default, and null is accepted where it means "none".
func InputFileRules() map[string]yamlfile.Field {
	none := yamlfile.Field{Nullable: true}
	size := yamlfile.Enum(InstanceTypes()...)
	size.Nullable = true
	return withRuntimeRules(map[string]yamlfile.Field{
		"instanceId": none, "nodeId": none, "deployUrl": none, "sha256": none, "requestId": none, "queueTimeout": none,

		"type":        size,
		"cpus":        {Example: "1.5", Parse: parsedBy(flagvalue.ParseCPUs)},
		"memory":      {Example: "512M", Parse: parsedBy(flagvalue.ParseMemory)},
		"disk":        {Example: "10G", Parse: parsedBy(flagvalue.ParseMiB)},
		"cpuLimit":    {Example: "150", NonZero: true},
		"memLimitMb":  {Example: "512", Parse: parsedBy(flagvalue.ParseMemory)},
		"diskLimitMb": {Example: "1024", Parse: parsedBy(flagvalue.ParseMiB)},
		"volumes":     {Example: "data:/var/lib/app", Parse: parsedBy(readFileVolume)},
		"image":       {Example: model.DefaultImage},
		"name":        {Example: "web"},
		"upload":      {Example: "./build", NonZero: true},
		"port":        {Example: "8080", Nullable: true, None: model.NoPort},

		"publish":          {Example: "30080", Nullable: true, Parse: parsedBy(readFilePublished)},
		"publish.port":     {Example: "30080"},
		"publish.protocol": yamlfile.Enum(model.TCP, model.UDP),

		"checks.name":      {Example: "web", NonZero: true},
		"checks.kind":      yamlfile.Enum(checkKinds()...),
		"checks.port":      {Example: "8080"},
		"checks.status":    {Example: "200"},
		"checks.interval":  {Example: "10s", NonZero: true},
		"checks.timeout":   {Example: "5s", NonZero: true},
		"checks.certDays":  {Example: "30", NonZero: true},
		"checks.minBytes":  {Example: "1024"},
		"checks.tries":     {NonZero: true},
		"checks.failAfter": {NonZero: true},
		"checks.passAfter": {NonZero: true},

		"restart":          {Example: "always", Parse: parsedBy(readFileRestart)},
		"restart.when":     yamlfile.Enum(model.RestartAlways, model.RestartOnFailure, model.RestartNever),
		"restart.backoff":  {Example: "1s", NonZero: true},
		"restart.longest":  {Example: "1m", NonZero: true},
		"restart.window":   {Example: "10m", NonZero: true},
		"restart.attempts": {Example: "5, -1 for no limit, when: never for no restarts", NonZero: true},

		"registerWhenStable.port": {Example: "8080"},
		"registerWhenStable.ttl":  {Example: "30s", Parse: parsedBy(readFileTTL)},
	})
}

// parsedBy adapts a parser to yamlfile.Field.
func parsedBy[T any](parse func(string) (T, error)) func(string) (any, error) {
	return func(text string) (any, error) { return parse(text) }
}

// readFileVolume parses the syntax of --volume, with an error that does not repeat the text.
func readFileVolume(text string) (model.VolumeMount, error) {
	mounts, err := ParseMounts([]string{text})
	if err != nil {
		return model.VolumeMount{}, errors.New(
			"use NAME:/PATH or /HOST/PATH:/PATH, optionally followed by :ro, such as data:/var/lib/app")
	}
	return mounts[0], nil
}

// readFileRestart parses the short form of a policy.
func readFileRestart(text string) (p model.RestartPolicy, err error) {
	p.When, err = ParseRestartWhen(text)
	return p, err
}

// ParseRestartWhen parses the word of --restart, or Compose's no.
func ParseRestartWhen(text string) (model.RestartWhen, error) {
	if strings.EqualFold(text, "no") {
		return model.RestartNever, nil
	}
	return units.Enum(text, model.RestartAlways, model.RestartOnFailure, model.RestartNever)
}

func readFileTTL(text string) (time.Duration, error) {
	if units.IsNever(text) {
		return model.RegistrationTTLForever, nil
	}
	return units.Duration(text)
}

// composeKey matches the top-level keys that only a Compose file has.
var composeKey = lazy.Regexp(`(?m)^(\{\s*)?["']?(services|include)["']?\s*:`)

// refuseComposeFile returns the error for a Compose file in the place of another input.
func refuseComposeFile(name string) error {
	return exit.UsageError("this is a Compose file; deploy it with muster up -f %s",
		output.QuoteCommand([]string{name}))
}
