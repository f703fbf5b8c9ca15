package machine

import "golang.org/x/sys/unix"

// HasNesting reports whether the machine is prepared for containers of its own. A rescue is not.
func (r Record) HasNesting() bool { return r.Spec.Nesting && r.Boot && r.Shift() != 0 }

// OOMScoreFor returns the OOM score of a machine's processes. A score that is set with CAP_SYS_RESOURCE also becomes
// their minimum, and Docker fails unless it can give each container 0.
func OOMScoreFor(hasNesting bool) string {
	if hasNesting {
		return "0"
	}
	return OOMScore
}

// noKeyringRules refuse keyctl as a kernel without keyrings does. runc and crun accept that, but fail after EPERM.
// The call stays refused, because keyrings belong to user ids, which all machines share.
func noKeyringRules() []unix.SockFilter {
	rule := refuseIf(unix.SYS_KEYCTL, 0, 0, unix.ENOSYS, 0)
	return append([]unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: callArch},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: auditArch, Jf: uint8(len(rule))},
	}, rule...)
}

// NoKeyringFilter changes the error of keyctl in an earlier filter. It cannot allow what that one refuses.
func NoKeyringFilter() []unix.SockFilter {
	return append(noKeyringRules(), unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW})
}
