package graph

import "github.com/muster-cloud/muster/graph/generated"

// Query returns the resolvers of queries.
func (r *Resolver) Query() generated.QueryResolver { return &queryResolver{r} }

// Mutation returns the resolvers of mutations.
func (r *Resolver) Mutation() generated.MutationResolver { return &mutationResolver{r} }

// Subscription returns the resolvers of subscriptions.
func (r *Resolver) Subscription() generated.SubscriptionResolver { return &subscriptionResolver{r} }

// Node returns the resolvers of a node's computed fields.
func (r *Resolver) Node() generated.NodeResolver { return &nodeResolver{r} }

// Instance returns the resolvers of an instance's computed fields.
func (r *Resolver) Instance() generated.InstanceResolver { return &instanceResolver{r} }

// Check returns the resolvers of a check's computed fields.
func (r *Resolver) Check() generated.CheckResolver { return checkResolver{} }

// Service returns the resolvers of a service's computed fields.
func (r *Resolver) Service() generated.ServiceResolver { return &serviceResolver{r} }

// Registration returns the resolvers of a registration's computed fields.
func (r *Resolver) Registration() generated.RegistrationResolver { return &registrationResolver{r} }

// Volume returns the resolvers of a volume's computed fields.
func (r *Resolver) Volume() generated.VolumeResolver { return &volumeResolver{r} }

// AccessKey returns the resolvers of an access key's computed fields.
func (r *Resolver) AccessKey() generated.AccessKeyResolver { return &accessKeyResolver{r} }

// JoinToken returns the resolvers of a join token's computed fields.
func (r *Resolver) JoinToken() generated.JoinTokenResolver { return &joinTokenResolver{r} }

type (
	queryResolver        struct{ *Resolver }
	mutationResolver     struct{ *Resolver }
	subscriptionResolver struct{ *Resolver }
	nodeResolver         struct{ *Resolver }
	instanceResolver     struct{ *Resolver }
	serviceResolver      struct{ *Resolver }
	checkResolver        struct{}
	registrationResolver struct{ *Resolver }
	accessKeyResolver    struct{ *Resolver }
	joinTokenResolver    struct{ *Resolver }
	volumeResolver       struct{ *Resolver }
)
