package stack

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/kit"
	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// withServerVariables adds the variables that the server has for the project. An older server has none.
func withServerVariables(ctx context.Context, cli *kit.CLI, s composefile.Source) (composefile.Source, error) {
	return s.WithServerVariables(func(project string) (*model.ProjectVariables, error) {
		api, err := cli.Connect()
		if err != nil {
			return nil, err
		}
		stored, err := api.ProjectVariables(ctx, project)
		if model.ServerLacks(err) {
			return &model.ProjectVariables{}, nil
		}
		return stored, err
	})
}

// variableRows has one row for each source.
func variableRows(all []composefile.VariableSource) (rows []row) {
	names := map[string][]string{}
	for _, o := range all {
		source := "from " + o.Source
		if o.Overrides != "" {
			source += ", not " + o.Overrides
		}
		names[source] = append(names[source], o.Name)
	}
	for _, source := range slices.Sorted(maps.Keys(names)) {
		rows = append(rows, row{" ", source + ":", strings.Join(names[source], ", ")})
	}
	return rows
}
