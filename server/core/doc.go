// Package core opens and runs the control plane for nodes, instances and services. It knows no apps: something that
// wants replicas is a [state.Owner].
//
// [Open] loads the state and connects the areas, which are in the folders of this package and of server/resources. A
// caller names the area that does the work, as in ControlPlane.Fleet.LaunchInstance. The package itself keeps what
// needs several areas: [Seen], which limits reads to the caller's key; the committer's hooks; and garbage collection.
//
// Package registry adds the platform, through Deps.Extension and [Platform].
//
// Guarantees: reads come from an immutable snapshot and issue no SQL, except those of the change log and the audit. A
// mutation becomes visible, and its caller gets the answer, only after the database has committed it. A mutation that
// returns UNAVAILABLE may have been committed; the caller can repeat it with the same requestId. Each change increases
// the revision by one. A heartbeat waits for no commit.
//
// No guarantee: a call to an agent (a nudge) may get lost; the next heartbeat makes up for it.
//
// The package does not depend on SQL, GraphQL or HTTP: it declares the interfaces that it needs.
package core
