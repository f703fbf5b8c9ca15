package client

import (
	"context"
	"crypto/rand"
	"iter"

	"github.com/Khan/genqlient/graphql"

	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/model"
)

// Response types for services.
type (
	Service           = operations.Service
	ServiceNode       = operations.ServiceNode
	ServiceEdge       = operations.ServiceEdge
	ServiceConnection = operations.ServiceConnection
)

// Service returns a service by id or name. NOT_FOUND: there is none; CONFLICT: several have the name.
func (c *Client) Service(ctx context.Context, id model.ServiceID) (*Service, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.ServiceByID(ctx, api, string(id))
		if err != nil {
			return nil, err
		}
		if answer.Service == nil {
			return nil, missing("there is no service %q: see the list of services", id)
		}
		return answer.Service, nil
	})
}

// Services returns a page of services, sorted by number. A nil filter matches all except removed ones.
func (c *Client) Services(ctx context.Context, filter *model.ServiceFilter, page model.PageInput) (*ServiceConnection, error) {
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*ServiceConnection, error) {
		answer, err := operations.ListServices(ctx, api, filter, page.First, page.After)
		if err != nil {
			return nil, err
		}
		return answer.Services, nil
	})
}

// AllServices iterates over the matching services. It ends after the first error.
func (c *Client) AllServices(ctx context.Context, filter *model.ServiceFilter) iter.Seq2[*Service, error] {
	return all(func(page model.PageInput) ([]*Service, PageInfo, error) {
		answer, err := c.Services(ctx, filter, page)
		if err != nil {
			return nil, PageInfo{}, err
		}
		services := make([]*Service, len(answer.Edges))
		for i, edge := range answer.Edges {
			services[i] = edge.Node
		}
		return services, answer.PageInfo, nil
	})
}

// DeployService creates a service and returns while its node deploys it. If input has no RequestID, the client sets
// one, so that the call can be retried safely while the server is UNAVAILABLE.
func (c *Client) DeployService(ctx context.Context, input model.DeployServiceInput) (*Service, error) {
	if input.RequestID == "" {
		input.RequestID = rand.Text()
	}
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.DeployService(ctx, api, input)
		if err != nil || answer.DeployService == nil {
			return nil, err
		}
		return answer.DeployService.Service, nil
	})
}

// RegisterService registers a process that already runs as a service. For retries, see DeployService.
func (c *Client) RegisterService(ctx context.Context, input model.RegisterServiceInput) (*Service, error) {
	if input.RequestID == "" {
		input.RequestID = rand.Text()
	}
	return repeat(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.RegisterService(ctx, api, input)
		if err != nil || answer.RegisterService == nil {
			return nil, err
		}
		return answer.RegisterService.Service, nil
	})
}

// StartService starts a stopped or failed service.
func (c *Client) StartService(ctx context.Context, id model.ServiceID) (*Service, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.StartService(ctx, api, string(id))
		if err != nil || answer.StartService == nil {
			return nil, err
		}
		return answer.StartService.Service, nil
	})
}

// StopService stops a service. It keeps its id, its files and its log.
func (c *Client) StopService(ctx context.Context, id model.ServiceID) (*Service, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.StopService(ctx, api, string(id))
		if err != nil || answer.StopService == nil {
			return nil, err
		}
		return answer.StopService.Service, nil
	})
}

// RestartService restarts a service with a new generation.
func (c *Client) RestartService(ctx context.Context, id model.ServiceID) (*Service, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.RestartService(ctx, api, string(id))
		if err != nil || answer.RestartService == nil {
			return nil, err
		}
		return answer.RestartService.Service, nil
	})
}

// RemoveService removes a service, and the instance that was launched for it.
func (c *Client) RemoveService(ctx context.Context, id model.ServiceID) (*Service, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.RemoveService(ctx, api, string(id))
		if err != nil || answer.RemoveService == nil {
			return nil, err
		}
		return answer.RemoveService.Service, nil
	})
}

// ReportCheck reports the result of a TTL check. After UNAVAILABLE, report it again.
func (c *Client) ReportCheck(ctx context.Context, input model.ReportCheckInput) (*Service, error) {
	return once(ctx, c, func(ctx context.Context, api graphql.Client) (*Service, error) {
		answer, err := operations.ReportCheck(ctx, api, input)
		if err != nil || answer.ReportCheck == nil {
			return nil, err
		}
		return answer.ReportCheck.Service, nil
	})
}
