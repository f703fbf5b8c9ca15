package client

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// ProjectVariables returns the variables that the server stores for a project, without their values.
func (c *Client) ProjectVariables(ctx context.Context, project string) (*model.ProjectVariables, error) {
	answer, err := operations.ListProjectVariables(ctx, c.repeating, project)
	return c.required(answer.ProjectVariables, err)
}

// DifferingProjectVariables returns the sorted names of those variables that the server stores with another value. It
// sends only checksums. FORBIDDEN: the key may not set the variables of the project.
func (c *Client) DifferingProjectVariables(ctx context.Context, project string, values model.Map) ([]string, error) {
	checksums := model.Map{}
	for name, value := range values {
		checksums[name] = model.VariableChecksum(value)
	}
	answer, err := operations.ListDifferingProjectVariables(ctx, c.repeating, project, checksums)
	return answer.DifferingProjectVariables, err
}

// SetProjectVariables sets and removes variables for the next deployment of a project, which need not exist yet.
// NOT_FOUND: a variable to remove is not set.
func (c *Client) SetProjectVariables(
	ctx context.Context, input model.SetProjectVariablesInput,
) (*model.SetProjectVariablesPayload, error) {
	api := c.repeating
	if len(input.Remove) > 0 { // a repetition would not find them
		api = c.once
	}
	answer, err := operations.SetProjectVariables(ctx, api, input)
	return c.required(answer.SetProjectVariables, err)
}

// ApplyProjectVariables makes a version with the live files of a project and the present values of its variables. For
// retries, see ApplyProject. CONFLICT: the last version has failed, or the result depends on a local value.
func (c *Client) ApplyProjectVariables(
	ctx context.Context, input model.ApplyProjectVariablesInput,
) (*model.ProjectPlan, error) {
	input.RequestID = cmp.Or(input.RequestID, rand.Text())
	answer, err := operations.ApplyProjectVariables(ctx, c.repeating, input)
	return c.required(orZero(answer.ApplyProjectVariables).Plan, err)
}
