// Package insight answers questions about the whole cluster: health, why, the overview, subscriptions to changes,
// timelines and past states. It commits nothing.
package insight
