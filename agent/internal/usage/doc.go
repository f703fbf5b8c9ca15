// Package usage measures the CPU, memory and disk space that the machines and their host use. It measures in the
// background, so that a heartbeat only reads the last result and never waits for a slow disk.
package usage
