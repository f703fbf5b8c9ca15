package metrics

import "github.com/muster-cloud/muster/registration"

// feedMetrics returns the metrics of publishing to and reading from the discovery feed.
func feedMetrics(feed *registration.Feed) []metric {
	ours := func(pick func(registration.KeeperCounts) int) func() int64 {
		return func() int64 { return int64(pick(feed.Counts())) }
	}
	read := func(pick func(registration.MirrorCounts) int) func() int64 {
		return func() int64 { return int64(pick(feed.MirrorCounts())) }
	}
	return []metric{
		gauge("muster_registration_up", "Whether the discovery feed can be reached.", func() int64 {
			if feed.State().Up {
				return 1
			}
			return 0
		}),
		gauge("muster_registration_entries", "Entries that this cluster publishes.",
			ours(func(c registration.KeeperCounts) int { return c.Entries })),
		gauge("muster_registration_pending", "Entries waiting to be published or updated.",
			ours(func(c registration.KeeperCounts) int { return c.Pending })),
		gauge("muster_registration_refused", "Entries that the feed rejects.",
			ours(func(c registration.KeeperCounts) int { return c.Refused })),
		counter("muster_registration_publishes_total", "Messages with new and changed entries.",
			ours(func(c registration.KeeperCounts) int { return c.Publishes })),
		counter("muster_registration_refreshes_total", "Messages that refreshed entries.",
			ours(func(c registration.KeeperCounts) int { return c.Refreshes })),
		counter("muster_registration_markers_total", "Messages that removed entries.",
			ours(func(c registration.KeeperCounts) int { return c.Markers })),
		counter("muster_registration_failures_total", "Messages that were not acknowledged.",
			ours(func(c registration.KeeperCounts) int { return c.Failures })),
		counter("muster_registration_disputes_total", "Entries of this cluster that others overwrote.",
			ours(func(c registration.KeeperCounts) int { return c.Disputes })),
		gauge("muster_registration_followed", "Entries in the feed, including those of other clusters.",
			read(func(c registration.MirrorCounts) int { return c.Entries })),
		counter("muster_registration_bad_messages_total", "Invalid messages in the feed.",
			read(func(c registration.MirrorCounts) int { return c.Bad })),
		counter("muster_registration_beyond_total", "Messages in the feed beyond the limit of followed entries.",
			read(func(c registration.MirrorCounts) int { return c.Beyond })),
		counter("muster_registration_resyncs_total", "Complete reads of the feed.",
			read(func(c registration.MirrorCounts) int { return c.Resyncs })),
	}
}
