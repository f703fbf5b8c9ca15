// Package watch is the change hub. It holds the newest changes in a ring that all watchers share, and reads older ones
// from the change log.
//
// A watcher has a position, not a buffer. A Follower knows the revision that it has reached, and its caller pulls the
// next change. Nothing is queued, so an idle or slow follower costs nothing and delays no other. A Scan evaluates a
// filter once for all followers that share it.
//
// Guarantees: followers get every change that matches their filter, once and in order of revision, from the ring or the
// log. A follower that cannot continue without a gap ends with COMPACTED. Publish never waits for a watcher. Memory is
// limited to the ring, some blocks of the log, and for each follower a few words and the consequences of one change.
//
// No guarantees: the hub stores nothing; published changes must already be durable. A follower does not protect the log
// from compaction: when it falls behind the log's floor, it ends. The hub runs no background work, except one goroutine
// for each subscription that Serve starts without a Stream.
//
// This package is a part of the muster program. Other programs should import package client instead.
package watch
