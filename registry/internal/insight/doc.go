// Package insight answers questions about the whole cluster: health, why, the overview, subscriptions to changes,
// timelines and past states. It gives package problems the facts of all areas.
//
// Its tests are in the packages registry and problems.
package insight
