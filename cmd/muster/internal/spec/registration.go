package spec

import (
	"cmp"
	"io"
	"slices"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
	"github.com/muster-cloud/muster/model"
)

// Registration is the input for one service, and where its parts come from.
type Registration struct {
	Input  model.RegisterServiceInput
	Origin InputOrigin
}

// registerFile is one service in the file of `service register`.
type registerFile struct {
	model.RegisterServiceInput
	URL string `json:"url"`
}

// ReadRegistrations merges the flags and the arguments [NAME [URL]] into each service of the file, without validating
// the results. There is exactly one unless the file is a list.
func (x *RegisterFlags) ReadRegistrations(
	cli *kit.CLI, f *pflag.FlagSet, args []string,
) (all []Registration, isList bool, err error) {
	items, isList, err := readRegisterFile(cli.Std.In, x.File)
	if err != nil {
		return nil, false, err
	}
	if isList && (len(args) > 0 || x.RequestID != "") {
		return nil, false, exit.UsageError("the file is a list of services; omit the name and --request-id")
	}
	dropsEntries := slices.ContainsFunc(x.Entries, isNone)
	x.Entries = slices.DeleteFunc(x.Entries, isNone)
	for _, item := range items {
		one := Registration{item.Value.RegisterServiceInput, InputOrigin{Flags: f, File: item.File, Name: len(args) > 0}}
		CompleteExposure(one.Input.Publish, one.Input.Checks)
		if dropsEntries {
			one.Input.RegisterWhenStable = []model.RegistrationSpec{}
		}
		x.isKindOptional = len(args) > 1 || item.Value.URL != ""
		if err := x.applyFlags(f, &one.Input); err != nil {
			return nil, false, err
		}
		if err := one.applyArguments(args, item.Value.URL); err != nil {
			return nil, false, err
		}
		all = append(all, one)
	}
	return all, isList, nil
}

// readRegisterFile returns one empty item if name is empty.
func readRegisterFile(stdin io.Reader, name string) (items []yamlfile.Item[registerFile], isList bool, err error) {
	if name == "" {
		return make([]yamlfile.Item[registerFile], 1), false, nil
	}
	text, err := readInputFile(stdin, name)
	if err != nil {
		return nil, false, err
	}
	format := yamlfile.Options{Fields: InputFileRules(), Aliases: true}
	items, isList, err = yamlfile.DecodeItems[registerFile]("--file "+name, text, format)
	return items, isList, explainDecodeError(name, text, err)
}

func (r *Registration) applyArguments(args []string, fileURL string) error {
	if len(args) > 0 {
		r.Input.Name = args[0]
	}
	switch {
	case len(args) > 1:
		if err := expandURL(args[1], &r.Input); err != nil {
			return exit.UsageError("URL: %w", err)
		}
	case fileURL != "":
		if err := expandURL(fileURL, &r.Input); err != nil {
			return exit.UsageError("%w", r.Origin.File.Errorf("url", "%w", err))
		}
	}
	return nil
}

// asDeployment returns the settings that `service deploy` has too.
func asDeployment(in model.RegisterServiceInput) model.DeployServiceInput {
	return model.DeployServiceInput{
		InstanceID:         &in.InstanceID,
		Port:               in.Port,
		Publish:            in.Publish,
		Checks:             in.Checks,
		RegisterWhenStable: in.RegisterWhenStable,
		StableFor:          in.StableFor,
		RequireReachable:   in.RequireReachable,
		RequestID:          in.RequestID,
		Runtime:            model.Runtime{Ports: in.Ports},
	}
}

func (x *RegisterFlags) applyFlags(f *pflag.FlagSet, in *model.RegisterServiceInput) error {
	all := asDeployment(*in)
	if err := x.ApplyTo(f, &all); err != nil {
		return err
	}
	in.Project = cmp.Or(string(x.project), in.Project)
	in.InstanceID, in.RequestID = *all.InstanceID, all.RequestID
	in.Port, in.Publish, in.Ports = all.Port, all.Publish, all.Runtime.Ports
	in.Checks, in.RegisterWhenStable = all.Checks, all.RegisterWhenStable
	in.StableFor, in.RequireReachable = all.StableFor, all.RequireReachable
	if x.ifMissing || x.replace {
		in.IfMissing, in.Replace = x.ifMissing, x.replace
	}
	for _, setting := range serviceSettings() {
		if setting.declare != nil && f.Changed(setting.flag) {
			setting.applyTo(in, &x.given)
		}
	}
	return nil
}
