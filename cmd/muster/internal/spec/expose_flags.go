package spec

import (
	"crypto/rand"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// ExposeFlags are the flags that `service deploy` and `service register` share.
type ExposeFlags struct {
	instance, RequestID, File string
	Port                      int
	publish, Checks, Entries  []string
	StableFor                 time.Duration
	RequireReachable          bool
	Wait                      kit.WaitFlags
	Origin                    InputOrigin

	isKindOptional bool // a check without a kind gets that of the URL, or of the stored check
}

// Declare adds the flags to f.
func (x *ExposeFlags) Declare(f *pflag.FlagSet) {
	f.StringVar(&x.instance, "instance", "", "`INSTANCE` to use")
	x.DeclareSettings(f)
	f.StringVarP(&x.File, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
	f.StringVar(&x.RequestID, "request-id", "",
		"idempotency `KEY`: a repeated request with the same key returns the same service; if unset, random")
	x.Wait.Declare(f)
}

// DeclareSettings adds the flags that `service update` has too.
func (x *ExposeFlags) DeclareSettings(f *pflag.FlagSet) {
	f.Var(flagvalue.Amount{
		To: &x.Port, Kind: "port", Parse: parseServicePort,
	}, "port", "`PORT` on which the service listens, or none")
	f.StringArrayVarP(&x.publish, "publish", "p", nil,
		"`PORT` of the node to forward to the service, as [ADDRESS:]PORT[:TARGET][/udp], such as 80:8080; PORT is a "+
			"number, a range, or any for a free one; :public at the end declares that everybody may use it; "+
			"none: no port; may be repeated")
	f.StringArrayVar(&x.Checks, "check", nil, "health check, `KEY=VALUE,…`, such as kind=http,path=/health; may be repeated")
	f.StringArrayVar(&x.Entries, "register", nil,
		"entry in the discovery feed while the service is healthy, `KEY=VALUE,…`, such as cluster=main,protocol=http; "+
			"may be repeated")
	f.DurationVar(&x.StableFor, "stable-for", 0,
		"time that the service has to be healthy before its entries are published")
	f.BoolVar(&x.RequireReachable, "require-reachable", false,
		"remove the entries while other machines cannot reach the forwarded port")
}

// ApplyTo applies the flags to an input, which is empty or comes from a file.
func (x *ExposeFlags) ApplyTo(f *pflag.FlagSet, in *model.DeployServiceInput) error {
	if x.instance != "" {
		in.InstanceID = new(model.InstanceID(x.instance))
	}
	if f.Changed("port") {
		in.Port = x.Port
	}
	if _, err := x.ApplyPorts(&in.Publish, &in.Runtime.Ports); err != nil {
		return err
	}
	parse := ParseCheck
	if x.isKindOptional {
		parse = parseCheckKeys
	}
	for _, text := range x.Checks {
		check, err := parse(text)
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
