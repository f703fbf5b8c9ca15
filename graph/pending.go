package graph

import "github.com/muster-cloud/muster/graph/generated"

type pendingRoot struct{ generated.ResolverRoot }
type partialRoot struct {
	*Resolver
	pendingRoot
}
type pendingQuery struct{ generated.QueryResolver }
type partialQuery struct {
	*queryResolver
	pendingQuery
}
type pendingMutation struct{ generated.MutationResolver }
type partialMutation struct {
	*mutationResolver
	pendingMutation
}
type pendingSubscription struct{ generated.SubscriptionResolver }
type partialSubscription struct {
	*subscriptionResolver
	pendingSubscription
}
type pendingApp struct{ generated.AppResolver }
type partialApp struct {
	*appResolver
	pendingApp
}
type pendingProject struct{ generated.ProjectResolver }
type partialProject struct {
	*projectResolver
	pendingProject
}
