package model

// AppStats has the figures of an app for monitoring.
type AppStats struct {
	App *App
	Verdict
	// Restarts counts the restarts of the present replicas.
	Restarts int
	// Usage is the sum over the measured replicas, without the page cache; nil if none is measured.
	Usage *Usage
	// MemoryShare is the highest share of its memory limit that a replica uses, from 0 to 1.
	MemoryShare float64
}
