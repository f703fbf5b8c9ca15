package hosts

import (
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// streamGrace is the time for which streams continue after the drain of their replica. They never end by themselves,
// and would otherwise use up the request grace in each rollout.
const streamGrace = 10 * time.Second

// StreamGrace returns the time from the withdrawal of a replica to the end of its streams.
func StreamGrace(v View, a *model.App) time.Duration {
	var drain time.Duration
	for _, number := range []int{a.CurrentRelease, a.TargetRelease} {
		if release := v.Release(a.ID, number); release != nil {
			drain = max(drain, valueOr(release.Settings.DrainFor, model.DefaultDrainFor))
		}
	}
	return drain + streamGrace
}

// RequestGrace returns the longest request grace that the hosts of an app set.
func RequestGrace(v View, app model.AppID) (longest time.Duration) {
	for _, h := range Of(v, app) {
		longest = max(longest, h.RequestGrace)
	}
	return longest
}

// ignoredSettings returns those of a host that a node would have to apply, and does not know.
func ignoredSettings(v View, n *model.Node, h *model.Host) (keys []string) {
	if h == nil || slices.Contains(n.Features, model.FeatureHostDelivery) {
		return nil
	}
	if h.Sticky && whyExcluded(v, n) == "" {
		keys = append(keys, "sticky")
	}
	if h.NoCompression && whyExcluded(v, n) == "" {
		keys = append(keys, "no-compression")
	}
	if h.RequestGrace > 0 { // any node may get a replica
		keys = append(keys, "request-grace")
	}
	return keys
}

// describeIgnored names a node that is too old for a setting which h has and before lacks, or returns "".
func describeIgnored(v View, before, h *model.Host) string {
	if !h.Sticky && !h.NoCompression && h.RequestGrace == 0 {
		return ""
	}
	for n := range v.LiveNodes() {
		for _, key := range ignoredSettings(v, n, h) {
			if !slices.Contains(ignoredSettings(v, n, before), key) {
				return fmt.Sprintf("the agent of %s is too old for the setting %s of %s: upgrade it", n.ID, key, keyOf(h))
			}
		}
	}
	return ""
}
