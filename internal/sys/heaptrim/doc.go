// Package heaptrim keeps the heap of a quiet process close to what it uses. By default, Go lets the heap grow to twice
// that size, and keeps the memory of a burst for minutes. The package sets no limit, and a busy process has Go's
// defaults. It changes a setting of the whole process, so only commands use it.
//
// With a fixed memory limit instead, a large cluster would spend its time collecting garbage.
package heaptrim
