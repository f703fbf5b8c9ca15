package registry

import "context"

// BeginRecovery repeats a step of Open, for an order that a test has added since.
func BeginRecovery(ctx context.Context, r *Registry) error { return r.disaster.BeginRecovery(ctx) }
