// Package subscriptions chooses the events that a subscriber to nodes, instances, services or health receives.
//
// # The problem
//
// A client lists some objects, subscribes with the same filter, and applies each event to its copy of the list. It
// expects that copy to stay equal to the query. Two things make that hard.
//
// First, the server doesn't remember what it has sent. Subscribers with the same filter share one scan of the change
// log, and a subscriber can resume from a cursor on a server that has never seen it. So when an object does not match,
// the server can't look up whether the subscriber still has that object.
//
// Second, a filter reads more than the changed record. The node, the project and the health of a service depend on its
// instance and its node, and a service's record doesn't change when its node falls silent. Those other objects are read
// from the present state, which can be much newer than the change that a slow subscriber is reading.
//
// # The rules
//
//  1. If an object does not match, send it with left, unless recorded facts prove that it never matched. A needless
//     left is harmless, because the client deletes an object that it doesn't have. A missing left would keep the object
//     in the client's list for ever. The functions named mayHave… make this guess, and answer true when in doubt.
//  2. If a change affects other objects, send those objects again after it, as derived events. They show the present
//     state. That is safe even for an old change, because each later change follows with its own derived events.
//  3. Never show a subscriber an object that its key may not see, not even with left. See scopeExits for an object that
//     moves out of sight, and interruptionsOf for the cases in which no event can say so.
//
// The promise is therefore convergence: once changes stop, the subscriber's copy equals the query. On the way, an event
// can repeat, and a left can name an object that the subscriber never had. A subscription to services makes this
// promise only with the filter field derived; without that field, a silent node causes no events of services.
//
// # Terms
//
//   - An event with left tells the subscriber to drop the object, which was deleted or no longer matches.
//   - A derived event is not in the change log. It has the cursor of its cause, the change from which it follows.
//   - The recorded facts of a change are its object, its previous status, and the previous values in [model.Facets].
//   - A rating is a severity with its reason. That of a record judges the record alone. The present rating also counts
//     other objects, such as the node, and is what queries return. See [explain.Rating].
//   - A node is silent while it is UNHEALTHY.
//   - A lost node was pruned, and is not forgotten. It stays listed unless a namesake hides it; see lost_node.go.
//   - A lost lease is a removed service that stays listed as CRITICAL while nothing serves its name in the feed.
//   - An orphan is a service whose instance has been deleted.
//   - Namesakes are nodes or instances that have had the same name. A filter by name follows the name from one to the
//     next. See watchedNode and watchedName.
//
// # Example
//
// A client subscribes to the UNHEALTHY services, with derived. The service web runs on the node n1.
//
//	change in the log       event of web         reason
//	n1 becomes UNHEALTHY    derived              web inherits the failure of its node
//	n1 becomes HEALTHY      derived, with left   web may have matched through its node
//	web fails its check     the change itself    web matches
//	web passes again        the change, left     the change records that web was UNHEALTHY
//
// A client that reads these changes an hour later finds n1 healthy in the present state. It gets web with left for each
// of the first two changes, although it never had web. Both clients end with an empty list.
//
// # Tests
//
// TestWatch_ConvergesWhenResumedAtAnyStep compares the copies of subscribers with the queries, for each field of each
// filter, and their open problems with those of a new subscriber. Run it after any change to these rules. The tests
// that compare answers with stored problems are in package problems.
//
// # How to add a subscription
//
//   - the schema: named …Changes, with since and initial; its event implements ChangeEvent
//   - graph/change.go: the resolver, one call
//   - server/core/subscriptions/area.go: the stream
//   - server/core/subscriptions/watch_test.go: what it delivers
//   - graph/status_test.go: a case, if it offers a status
//   - server/matrix_rules_test.go: which keys may use it
//   - client/operations.graphql and client/watch.go: the operation and its method
package subscriptions
