//go:build !linux

package natsidle

// StopSampler has an effect only on Linux.
func StopSampler() {}
