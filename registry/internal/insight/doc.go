// Package insight answers questions about the whole cluster: health, why, the overview, subscriptions to changes,
// timelines and past states. It gives package problems the facts of all areas.
//
// Tests that compare its answers with problems, alerts and uptime are in package problems.
package insight
