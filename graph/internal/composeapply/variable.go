package composeapply

import (
	"context"
	"maps"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry"
)

// SetVariables stores variables of a project, with those of the input's env file. INVALID: a line is refused.
func SetVariables(
	ctx context.Context, r *registry.Registry, in model.SetProjectVariablesInput,
) (*model.SetProjectVariablesPayload, error) {
	if len(in.File) > model.MaxComposeVariablesBytes {
		return nil, model.InvalidField("file", "it is larger than %d KiB", model.MaxComposeVariablesBytes>>10)
	}
	all, err := composefile.ParseEnv(in.File)
	if err != nil {
		return nil, model.InvalidField("file", "%v", err)
	}
	maps.Copy(all, in.Variables)
	in.Variables = all
	in.File = ""
	return r.SetProjectVariables(ctx, in)
}

// describeServerVariables names the variables from the server.
func (p *project) describeServerVariables(out *model.ComposePlan) {
	for _, o := range p.Files.VariableSources() {
		if o.Source == composefile.FromServer {
			out.ServerVariables = append(out.ServerVariables, o.Name)
		}
	}
}
