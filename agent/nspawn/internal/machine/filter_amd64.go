package machine

import (
	"slices"

	"golang.org/x/sys/unix"
)

const (
	auditArch = unix.AUDIT_ARCH_X86_64
	lastCall  = unix.SYS_RSEQ_SLICE_YIELD // newest reviewed system call
)

func archDeniedCalls() []uint32 {
	return []uint32{
		unix.SYS_CREATE_MODULE, unix.SYS_GET_KERNEL_SYMS, unix.SYS_IOPERM,
		unix.SYS_IOPL, unix.SYS_LOOKUP_DCOOKIE, unix.SYS_MODIFY_LDT,
		unix.SYS_QUERY_MODULE, unix.SYS_USELIB, unix.SYS__SYSCTL,
	}
}

func archMknodCalls() []uint32 { return []uint32{unix.SYS_MKNOD} }

// CanReplaceNspawnFilter reports whether nspawnRules can replace the filters of a version of systemd-nspawn. A test
// compares them on Debian 12 and 13. Later versions may allow or refuse other calls.
func CanReplaceNspawnFilter(version int) bool { return version >= 252 && version <= 257 }

// nspawnRules refuses the calls that Filter allows and systemd-nspawn of Debian 13 refuses, with any capabilities.
func nspawnRules() []unix.SockFilter {
	code := slices.Concat(
		refuseRange(unix.SYS_URETPROBE+1, unix.SYS_PIDFD_SEND_SIGNAL-1, unix.ENOSYS),
		refuseRange(unix.SYS_REMOVEXATTRAT+1, lastCall, unix.ENOSYS),
		// The error is that of Debian 12, after which programs use /proc instead.
		refuseRange(unix.SYS_LSM_SET_SELF_ATTR, unix.SYS_LSM_SET_SELF_ATTR, unix.ENOSYS))
	for _, call := range []uint32{
		unix.SYS_AFS_SYSCALL, unix.SYS_GETPMSG, unix.SYS_PIDFD_GETFD, unix.SYS_PROCESS_MRELEASE, unix.SYS_PUTPMSG,
		unix.SYS_SECURITY, unix.SYS_SYSFS, unix.SYS_TUXCALL, unix.SYS_USTAT, unix.SYS_VSERVER,
	} {
		code = append(code, refuseRange(call, call, unix.EPERM)...)
	}
	return code
}

// refuseRange returns instructions that refuse the calls from first to last.
func refuseRange(first, last uint32, errno unix.Errno) []unix.SockFilter {
	return []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: callNumber},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: first, Jf: 2},
		{Code: unix.BPF_JMP | unix.BPF_JGT | unix.BPF_K, K: last, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
	}
}
