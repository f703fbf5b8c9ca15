//go:build !linux

package dirowner

// AdoptFiles does nothing, because servers run only on Linux.
func AdoptFiles(string) error { return nil }
