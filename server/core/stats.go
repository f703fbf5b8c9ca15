package core

// Stats contains counters since the control plane was opened.
type Stats struct {
	Commits  int64 // database transactions
	Calls    int64 // mutations, refused ones included
	Splits   int64 // batches that were committed one by one
	Failures int64 // commits that the database refused
	Reloads  int64 // reloads of the state from the database
	Ignored  int64 // parts of reports that were invalid
	Queued   int   // mutations that wait now
}

// Stats returns the counters.
func (r *ControlPlane) Stats() Stats {
	c := r.Core.Commits.Stats()
	return Stats{
		Commits: c.Commits, Calls: c.Calls, Splits: c.Splits, Failures: c.Failures,
		Reloads: c.Reloads, Ignored: r.NodeSync.Ignored.Load(), Queued: c.Queued,
	}
}
