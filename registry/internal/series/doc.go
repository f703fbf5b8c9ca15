// Package series keeps the resource usage of the last day in memory. Older values have longer steps, so one series
// needs at most about 3 KB.
package series
