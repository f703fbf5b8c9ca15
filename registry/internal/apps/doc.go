// Package apps turns deployments into releases and rolls them out: it places, admits and retires replicas. Package
// rollout chooses the steps.
package apps
