package machine

import "golang.org/x/sys/unix"

const (
	auditArch = unix.AUDIT_ARCH_AARCH64
	lastCall  = unix.SYS_RSEQ_SLICE_YIELD // newest reviewed system call
)

func archDeniedCalls() []uint32 { return []uint32{unix.SYS_LOOKUP_DCOOKIE} }

func archMknodCalls() []uint32 { return nil }

// CanReplaceNspawnFilter reports false, because no test has compared the filters on this architecture.
func CanReplaceNspawnFilter(int) bool { return false }

func nspawnRules() []unix.SockFilter { return nil }
