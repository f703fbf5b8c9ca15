// Package watch delivers the changes of the cluster to its watchers, without gaps.
//
// # The problem
//
// A server can have thousands of subscriptions, and some clients read slowly or reconnect after an hour. A queue for
// each of them would need memory without limit, or would have to drop events.
//
// # The rule
//
// A watcher has a position in the change log, and no queue. It asks for the next change when its client is ready for
// one. An idle or slow watcher therefore needs almost no memory and delays no other watcher.
//
// # Terms
//
//   - The [Hub] keeps the newest changes in a ring in memory, and reads older ones from the change log in blocks.
//   - The head is the newest revision. The floor is the oldest position from which a watcher can still resume; it rises
//     when the log is compacted.
//   - A [Spec] is the filter of a subscription. A [Scan] evaluates one Spec for all subscriptions that have it.
//   - A [Dispatcher] takes each new change to the scans that it may concern, and wakes their followers.
//   - A [Follower] is the position of one subscription.
//   - A derived event is not in the log. A [Deriver] computes it from a change of another object, such as a service
//     whose node has fallen silent.
//
// # Example
//
// The head is revision 5,000, and the ring holds the last 2,048 changes. A client resumes after revision 100. Its
// follower answers [ErrBehind], so the caller loads the block with revision 101 from the log, and delivers the changes
// of that block that match. From revision 2,953 on, the changes come from the ring. At 5,000 the follower sends SYNCED,
// and then each new change.
//
// # Guarantees
//
// A follower gets every change of the log that matches its filter, once and in the order of revisions. A follower that
// cannot continue without a gap ends with COMPACTED. Publish never waits for a watcher. Memory is limited to the ring,
// some blocks of the log, a cache of derived events, the recent matches of scans with labels, and for each follower
// the derived events of one change.
//
// The hub stores nothing, so a change must be durable before it is published. A follower does not protect the log from
// compaction: it ends when it falls behind the floor. The hub runs no background work, except one goroutine for each
// subscription that Serve starts without a Stream.
package watch
