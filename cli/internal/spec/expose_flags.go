package spec

import (
	"crypto/rand"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/flagvalue"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/model"
)

// ExposeFlags are the flags that `service deploy` and `service register` share.
type ExposeFlags struct {
	instance, Publish, RequestID, File string
	Port                               int
	Checks, Entries                    []string
	StableFor                          time.Duration
	RequireReachable                   bool
	Wait                               kit.WaitFlags
	Origin                             InputOrigin
}

// Declare adds the flags to f.
func (x *ExposeFlags) Declare(f *pflag.FlagSet) {
	f.StringVar(&x.instance, "instance", "", "`INSTANCE` to use")
	f.Var(flagvalue.Amount{
		To: &x.Port, Kind: "int", Parse: flagvalue.ParseInteger,
	}, "port", "`PORT` on which the service listens in the instance")
	f.StringVar(&x.Publish, "publish", "",
		"`PORT` on the node that is forwarded to the service: a number, or any for a free one; append /udp for UDP; "+
			"with ADDRESS: before it, other machines reach it at this address of the node, 0.0.0.0: at all")
	f.StringArrayVar(&x.Checks, "check", nil, "health check, `KEY=VALUE,…` as described above; may be repeated")
	f.StringArrayVar(&x.Entries, "register", nil,
		"entry in the discovery feed while the service is healthy, `KEY=VALUE,…` as described above; may be repeated")
	f.DurationVar(&x.StableFor, "stable-for", 0,
		"time that the service has to be healthy before its entries are published")
	f.BoolVar(&x.RequireReachable, "require-reachable", false,
		"remove the entries while other hosts cannot reach the published port")
	f.StringVarP(&x.File, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
	f.StringVar(&x.RequestID, "request-id", "",
		"idempotency `KEY`: a repeated request with the same key returns the same service; if unset, random")
	x.Wait.Declare(f)
}

// ApplyTo applies the flags to an input, which is empty or comes from a file.
func (x *ExposeFlags) ApplyTo(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	if x.instance != "" {
		in.InstanceID = new(model.InstanceID(x.instance))
	}
	if f.Changed("port") {
		in.Port = x.Port
	}
	if x.Publish != "" {
		published, err := ParsePublished(x.Publish)
		if err != nil {
			return err
		}
		in.Publish = &published
	}
	for _, text := range x.Checks {
		check, err := ParseCheck(text)
		if err != nil {
			return err
		}
		in.Checks = append(in.Checks, check)
	}
	for _, text := range x.Entries {
		entry, err := ParseRegistration(text)
		if err != nil {
			return err
		}
		in.RegisterWhenStable = append(in.RegisterWhenStable, entry)
	}
	if f.Changed("stable-for") {
		in.StableFor = x.StableFor
	}
	if f.Changed("require-reachable") {
		in.RequireReachable = x.RequireReachable
	}
	if x.RequestID != "" {
		in.RequestID = x.RequestID
	}
	if in.RequestID == "" {
		in.RequestID = rand.Text()
	}
	return nil
}

// ParsePublished parses 8080, 8080/udp, any or any/udp, each also after an address as in 0.0.0.0:8080.
func ParsePublished(text string) (model.Published, error) {
	number, protocol, hasProtocol := strings.Cut(text, "/")
	p := model.Published{Protocol: model.TCP}
	if hasProtocol {
		word, ok := flagvalue.MatchWord(protocol, []model.PortProtocol{model.TCP, model.UDP})
		if !ok {
			return p, exit.UsageError(
				"--publish %s: the protocol %s is not supported; use tcp or udp",
				output.Quote(text), output.Quote(protocol))
		}
		p.Protocol = word
	}
	if colon := strings.LastIndexByte(number, ':'); colon >= 0 {
		at := flagvalue.Address("")
		if err := at.Set(number[:colon]); err != nil {
			return p, exit.UsageError("--publish %s: %s: %w", output.Quote(text), output.Quote(number[:colon]), err)
		}
		p.Address, number = string(at), number[colon+1:]
	}
	if number == "" || strings.EqualFold(number, "any") {
		return p, nil
	}
	var err error
	if p.Port, err = strconv.Atoi(number); err != nil || p.Port < 1 || p.Port > 65535 {
		return p, exit.UsageError(
			"--publish %s: %s is not a port; use 1 to 65535, or any for a free one",
			output.Quote(text), output.Quote(number))
	}
	return p, nil
}

// BuildRegisterInput merges the file and the flags into the input of the API.
func (x *ExposeFlags) BuildRegisterInput(
	cli *kit.CLI, f *pflag.FlagSet, args []string,
) (in model.RegisterServiceInput, err error) {
	x.Origin = InputOrigin{Flags: f, Name: len(args) > 0}
	if x.File != "" {
		if in, x.Origin.File, err = readRegisterFile(cli.Std.In, x.File); err != nil {
			return in, err
		}
	}
	all := model.DeployServiceInput{
		Name: in.Name, Port: in.Port, Publish: in.Publish, Checks: in.Checks, RegisterWhenStable: in.RegisterWhenStable,
		StableFor: in.StableFor, RequireReachable: in.RequireReachable, RequestID: in.RequestID,
	}
	if in.InstanceID != "" {
		all.InstanceID = &in.InstanceID
	}
	if err := x.ApplyTo(f, &all); err != nil {
		return in, err
	}
	if len(args) > 0 {
		all.Name = args[0]
	}
	if all.InstanceID == nil {
		return in, exit.UsageError("--instance is missing; name the instance in which the process runs")
	}
	in = model.RegisterServiceInput{
		InstanceID: *all.InstanceID, Name: all.Name, Port: all.Port, Publish: all.Publish, Checks: all.Checks,
		RegisterWhenStable: all.RegisterWhenStable, StableFor: all.StableFor, RequireReachable: all.RequireReachable,
		RequestID: all.RequestID,
	}
	x.Origin.Service = all
	return in, x.Origin.ExplainError(in.Validate())
}
