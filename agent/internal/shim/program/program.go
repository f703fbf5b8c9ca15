// Package program has the binary of muster-shim for the architecture of this program. It is committed, because
// `go install` builds only one program; `make generate` builds it from agent/internal/shim/supervisor.
package program

// Binary returns the content of the executable file.
func Binary() string { return binary }
