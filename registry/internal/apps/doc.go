// Package apps turns deployments into releases and rolls them out: it places, admits and retires replicas. Package
// rollout chooses the steps.
//
// A running migration ends only on an explicit request, because the next one would run on half-migrated data. A later
// deployment waits for it instead of being refused, so pipelines don't fail meanwhile.
package apps
