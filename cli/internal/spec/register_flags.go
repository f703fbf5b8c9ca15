package spec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// RegisterFlags are the flags of `service register` and `service update`.
type RegisterFlags struct {
	ExposeFlags
	address, node string
	removeAfter   time.Duration
	ifMissing     bool
}

// DeclareForRegister adds the flags of `service register` to f.
func (x *RegisterFlags) DeclareForRegister(f *pflag.FlagSet) {
	x.declareShared(f)
	x.Declare(f)
	f.BoolVar(&x.ifMissing, "if-missing", false, "succeed without a change if the service is already registered")
}

// DeclareForUpdate adds the flags of `service update` to f.
func (x *RegisterFlags) DeclareForUpdate(f *pflag.FlagSet) {
	x.declareShared(f)
	x.DeclareSettings(f)
	f.StringVarP(&x.File, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
}

func (x *RegisterFlags) declareShared(f *pflag.FlagSet) {
	f.StringVar(&x.address, "address", "", "IP address or `HOSTNAME` of a service outside muster")
	f.StringVar(&x.node, "node", "", "`NODE` under which a service outside muster is listed; the default of --address")
	f.DurationVar(&x.removeAfter, "remove-after", 0, "remove the service when a check has been CRITICAL for this long")
}

func isNone(text string) bool { return strings.EqualFold(text, "none") }

// BuildRegisterInput merges the file and the flags into the input of the API, without validating it.
func (x *RegisterFlags) BuildRegisterInput(
	cli *kit.CLI, f *pflag.FlagSet, args []string,
) (in model.RegisterServiceInput, err error) {
	x.Origin = InputOrigin{Flags: f, Name: len(args) > 0}
	if x.File != "" {
		if in, x.Origin.File, err = readRegisterFile(cli.Std.In, x.File); err != nil {
			return in, err
		}
	}
	if slices.ContainsFunc(x.Entries, isNone) {
		x.Entries, in.RegisterWhenStable = slices.DeleteFunc(x.Entries, isNone), []model.RegistrationSpec{}
	}
	all := model.DeployServiceInput{
		Name: in.Name, Port: in.Port, Publish: in.Publish, Checks: in.Checks, RegisterWhenStable: in.RegisterWhenStable,
		StableFor: in.StableFor, RequireReachable: in.RequireReachable, RequestID: in.RequestID,
		Runtime: model.Runtime{Ports: in.Ports},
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
	in.Name, in.InstanceID = all.Name, *cmp.Or(all.InstanceID, new(model.InstanceID))
	in.Address, in.NodeID = cmp.Or(x.address, in.Address), cmp.Or(x.node, in.NodeID)
	in.Port, in.Publish, in.Ports = all.Port, all.Publish, all.Runtime.Ports
	in.Checks, in.RegisterWhenStable = all.Checks, all.RegisterWhenStable
	in.StableFor, in.RequireReachable = all.StableFor, all.RequireReachable
	in.RequestID, in.IfMissing = all.RequestID, in.IfMissing || x.ifMissing
	if f.Changed("remove-after") {
		in.RemoveAfter = x.removeAfter
	}
	x.Origin.Service = all
	return in, nil
}

// BuildUpdateInput returns an input with the settings whose flags were given. The value none empties a list.
func (x *RegisterFlags) BuildUpdateInput(f *pflag.FlagSet, id model.ServiceID) (model.UpdateServiceInput, error) {
	x.Checks, x.Entries = slices.DeleteFunc(x.Checks, isNone), slices.DeleteFunc(x.Entries, isNone)
	in := model.UpdateServiceInput{ID: id}
	var given model.DeployServiceInput
	if err := x.ApplyTo(f, &given); err != nil {
		return in, err
	}
	x.Origin = InputOrigin{Flags: f, Service: given}
	in.Publish, in.Ports = given.Publish, given.Runtime.Ports
	if len(given.Ports()) == 0 && slices.ContainsFunc(x.publish, isNone) {
		in.Ports = []model.PortMapping{}
	}
	if f.Changed("port") {
		in.Port = &given.Port
	}
	if f.Changed("check") {
		in.Checks = append([]model.Check{}, given.Checks...)
	}
	if f.Changed("register") {
		in.RegisterWhenStable = append([]model.RegistrationSpec{}, given.RegisterWhenStable...)
	}
	if f.Changed("stable-for") {
		in.StableFor = &given.StableFor
	}
	if f.Changed("require-reachable") {
		in.RequireReachable = &given.RequireReachable
	}
	if f.Changed("address") {
		in.Address = &x.address
	}
	if f.Changed("node") {
		in.NodeID = &x.node
	}
	if f.Changed("remove-after") {
		in.RemoveAfter = &x.removeAfter
	}
	if reflect.DeepEqual(in, model.UpdateServiceInput{ID: id}) {
		return in, exit.UsageError("nothing to change; give a flag such as --port, --publish, --check or --register")
	}
	return in, nil
}

// WholeUpdate returns an update after which a service has exactly the settings of a registration.
func WholeUpdate(in model.RegisterServiceInput) model.UpdateServiceInput {
	update := model.UpdateServiceInput{
		Port:               &in.Port,
		Publish:            in.Publish,
		Ports:              in.Ports,
		Checks:             append([]model.Check{}, in.Checks...),
		RegisterWhenStable: in.RegisterWhenStable,
		ResetEntries:       in.RegisterWhenStable == nil,
		StableFor:          &in.StableFor,
		RequireReachable:   &in.RequireReachable,
		RemoveAfter:        &in.RemoveAfter,
	}
	if in.Publish == nil && in.Ports == nil {
		update.Ports = []model.PortMapping{}
	}
	if in.IsExternal() {
		update.Address, update.NodeID = &in.Address, &in.NodeID
	}
	return update
}
