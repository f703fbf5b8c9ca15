package client

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// ProjectVariables returns the variables that the server stores for a project, without their values.
func (c *Client) ProjectVariables(ctx context.Context, project string) (*model.ProjectVariables, error) {
	pick := func(r *operations.ListProjectVariablesResponse) *model.ProjectVariables { return r.ProjectVariables }
	return repeat(ctx, c, newCall(operations.ListProjectVariables, project, pick))
}

// DifferingProjectVariables returns the sorted names of those variables that the server stores with another value. It
// sends only checksums. FORBIDDEN: the key may not set the variables of the project.
func (c *Client) DifferingProjectVariables(ctx context.Context, project string, values model.Map) ([]string, error) {
	checksums := model.Map{}
	for name, value := range values {
		checksums[name] = model.VariableChecksum(value)
	}
	answer, err := repeat(ctx, c,
		func(ctx context.Context, api graphql.Client) (*operations.ListDifferingProjectVariablesResponse, error) {
			return operations.ListDifferingProjectVariables(ctx, api, project, checksums)
		})
	if err != nil {
		return nil, err
	}
	return answer.DifferingProjectVariables, nil
}

// SetProjectVariables sets and removes variables for the next deployment of a project, which need not exist yet.
// NOT_FOUND: a variable to remove is not set.
func (c *Client) SetProjectVariables(
	ctx context.Context, input model.SetProjectVariablesInput,
) (*model.SetProjectVariablesPayload, error) {
	pick := func(r *operations.SetProjectVariablesResponse) *model.SetProjectVariablesPayload {
		return r.SetProjectVariables
	}
	if len(input.Remove) > 0 { // a repetition would not find them
		return once(ctx, c, newCall(operations.SetProjectVariables, input, pick))
	}
	return repeat(ctx, c, newCall(operations.SetProjectVariables, input, pick))
}

// ApplyProjectVariables makes a version with the live files of a project and the present values of its variables. For
// retries, see ApplyProject. CONFLICT: the last version has failed, or the result depends on a local value.
func (c *Client) ApplyProjectVariables(
	ctx context.Context, input model.ApplyProjectVariablesInput,
) (*model.ProjectPlan, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	pick := func(r *operations.ApplyProjectVariablesResponse) *model.ProjectPlan {
		return orZero(r.ApplyProjectVariables).Plan
	}
	return repeat(ctx, c, newCall(operations.ApplyProjectVariables, input, pick))
}
