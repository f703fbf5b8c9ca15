// Package feedname decides which services of a name get traffic when they fail, and when that name is down.
//
// Clients of the discovery feed ask for a name, which is a cluster, a protocol and a service. A failed check usually
// takes a service out of the answer. But timeouts can also mean that the server is cut off from services that work, and
// an empty answer would then be the only reason why visitors get errors.
//
// So a failed service may stay in the feed, but only to keep its name from being empty. It never stays beside a working
// service, a withdrawn service never stays at all, and the outage is reported in any case.
//
// # Terms
//
//   - An entry is fresh unless it is STALE. A name is served while it has a fresh entry.
//   - An external service is silent if it was healthy until a timeout or an expired TTL. A refusal is an answer, so it
//     is no silence.
//   - A silent service is in doubt if most other addresses went silent with it. All services in doubt share one alert.
//     See [Survey.Doubted].
//   - A silent service is spared if it is in doubt, or if it has an alert of its own but a cut-off may explain it: it
//     went silent up to five minutes after the majority, it passed only a few checks in between, or slow checks have yet
//     to confirm its majority.
//   - A silent service is superseded once another service has taken its place. See [Survey.IsSuperseded].
//   - A last resort is spared and not superseded. Its unserved names list it as STALE.
//   - An external service is displaced if an app has its default name.
//   - A lost lease has expired, but its record stays and keeps the alert of its unserved name open.
//
// # Example
//
// The cluster checks three external services, a, b and c, which have one name. The right column is the feed.
//
//	a times out                        a is silent              b, c
//	10 s later, b and c time out       all are in doubt         a, b, c (STALE)
//	one check of a gets through        b and c are superseded   a
//	a times out again                  a is still spared        a (STALE)
//	d registers and passes its check   a is superseded too      d
//	d refuses connections              the name is down         empty
//
// The package only reads a view. Package external stores the marks of silent services, discovery publishes last
// resorts, traffic sends them to the nodes, services keeps lost leases, and explain reports outages. TestNames is the
// simulation.
package feedname
