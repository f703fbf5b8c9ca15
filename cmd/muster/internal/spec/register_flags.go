package spec

import (
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/model"
)

// RegisterFlags are the flags of `service register` and `service update`.
type RegisterFlags struct {
	project kit.ProjectFlag
	ExposeFlags
	given              model.RegisterServiceInput // the values of the flags that serviceSettings declares
	ifMissing, replace bool
}

// DeclareForRegister adds the flags of `service register` to f.
func (x *RegisterFlags) DeclareForRegister(f *pflag.FlagSet) {
	x.declareShared(f)
	x.Declare(f)
	kit.DeclareProject(f, &x.project, "the service")
	f.BoolVar(&x.ifMissing, "if-missing", false, "succeed without a change if the service is already registered")
	f.BoolVar(&x.replace, "replace", false,
		"if the service is already registered, replace its settings; those that you omit return to their defaults")
}

// DeclareForUpdate adds the flags of `service update` to f.
func (x *RegisterFlags) DeclareForUpdate(f *pflag.FlagSet) {
	x.declareShared(f)
	x.DeclareSettings(f)
	x.Wait.Declare(f)
	f.StringVarP(&x.File, "file", "f", "", "`FILE` with the whole description, as YAML; -: standard input")
}

func (x *RegisterFlags) declareShared(f *pflag.FlagSet) {
	for _, setting := range serviceSettings() {
		if setting.declare != nil {
			setting.declare(f, setting, &x.given)
		}
	}
}

func isNone(text string) bool { return strings.EqualFold(text, "none") }

// BuildUpdateInput returns an input with the settings whose flags were given. The value none empties a list.
// If the checks of the result lack a kind, the caller has to replace them by the result of EditChecks.
func (x *RegisterFlags) BuildUpdateInput(f *pflag.FlagSet, id model.ServiceID) (model.UpdateServiceInput, error) {
	emptiesChecks := slices.ContainsFunc(x.Checks, isNone)
	x.Checks, x.Entries = slices.DeleteFunc(x.Checks, isNone), slices.DeleteFunc(x.Entries, isNone)
	in := model.UpdateServiceInput{ID: id}
	var given model.RegisterServiceInput
	x.isKindOptional = true
	if err := x.applyFlags(f, &given); err != nil {
		return in, err
	}
	hasKind := func(check model.Check) bool { return !LacksKind(check) }
	replacesChecks := emptiesChecks || slices.ContainsFunc(given.Checks, hasKind)
	if replacesChecks && slices.ContainsFunc(given.Checks, LacksKind) {
		return in, exit.UsageError("--check: kind is missing; give each --check a kind to replace all checks, " +
			"or give no kind to change single keys")
	}
	x.Origin = InputOrigin{Flags: f}
	for _, setting := range serviceSettings() {
		if f.Changed(setting.flag) {
			setting.addTo(&in, &given)
		}
	}
	in.Labels, in.SetLabels = nil, in.Labels // --label keeps the other labels, as it does for an instance
	in.Ports = given.Ports
	if given.Publish == nil && len(given.Ports) == 0 && slices.ContainsFunc(x.publish, isNone) {
		in.Ports = []model.PortMapping{}
	}
	if reflect.DeepEqual(in, model.UpdateServiceInput{ID: id}) {
		return in, exit.UsageError("nothing to change; give a flag such as --port, --publish, --check or --register")
	}
	return in, nil
}
