package machine

import (
	"math"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/model"
)

// ContainerFilter returns the seccomp filter that muster-init installs in a container.
func (r Record) ContainerFilter() []unix.SockFilter {
	added, _ := model.ParseCapabilities("capabilities", r.Spec.Capabilities) // validated
	code := append(containerRules(added), Filter(containerCalls())...)
	if r.HasSoleFilter() {
		allow := len(code) - 1 // each call that is not refused reaches this instruction
		code = slices.Insert(code, allow, nspawnRules()...)
	}
	return code
}

// HasSoleFilter reports whether ContainerFilter replaces the filters of systemd-nspawn.
func (r Record) HasSoleFilter() bool { return r.IsContainer() && r.Init.SoleFilter }

// containerCalls returns the denied calls that a machine with muster-init may make, as in Docker. Without
// CAP_SYS_TIME, they can only read the state of the clock.
func containerCalls() []uint32 {
	return []uint32{unix.SYS_ADJTIMEX, unix.SYS_CLOCK_ADJTIME, unix.SYS_CLOCK_SETTIME, unix.SYS_SETTIMEOFDAY}
}

// containerRules returns the seccomp rules that a machine with muster-init has before filter. They close the ways out
// that Docker's default capabilities leave. added are the capabilities that its launch requested.
func containerRules(added model.CapabilitySet) []unix.SockFilter {
	has := func(capability int) bool { return added>>capability&1 == 1 }
	// With CAP_MKNOD and no device cgroup, root could open the disks of the host.
	code := refuseIf(unix.SYS_MKNODAT, 2, unix.S_IFMT, unix.EPERM, unix.S_IFCHR, unix.S_IFBLK)
	for _, call := range archMknodCalls() {
		code = append(code, refuseIf(call, 1, unix.S_IFMT, unix.EPERM, unix.S_IFCHR, unix.S_IFBLK)...)
	}
	code = append(code, refuseIf(unix.SYS_SOCKET, 0, math.MaxUint32, unix.EPERM, unix.AF_VSOCK)...)
	if !has(unix.CAP_NET_RAW) && !has(unix.CAP_NET_ADMIN) {
		// Forged ARP replies would redirect the traffic of other machines. SOCK_PACKET is the older way to send them.
		const socketType, sockPacket = 0xf, 10
		code = append(code, refuseIf(unix.SYS_SOCKET, 0, math.MaxUint32, unix.EPERM, unix.AF_PACKET, unix.AF_XDP)...)
		code = append(code, refuseIf(unix.SYS_SOCKET, 1, socketType, unix.EPERM, sockPacket)...)
	}
	if !has(unix.CAP_SYS_ADMIN) {
		// A user namespace has all capabilities. The flags of clone3 are in memory; after ENOSYS, programs use clone.
		code = append(code, refuseIf(unix.SYS_UNSHARE, 0, unix.CLONE_NEWUSER, unix.EPERM, unix.CLONE_NEWUSER)...)
		code = append(code, refuseIf(unix.SYS_CLONE, 0, unix.CLONE_NEWUSER, unix.EPERM, unix.CLONE_NEWUSER)...)
		code = append(code, refuseIf(unix.SYS_CLONE3, 0, 0, unix.ENOSYS, 0)...)
	}
	return code
}

// refuseIf returns instructions that refuse a call if the masked low half of an argument is one of the values.
func refuseIf(call, argument, mask uint32, errno unix.Errno, values ...uint32) []unix.SockFilter {
	const load, ifEqual = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	code := []unix.SockFilter{
		{Code: load, K: callNumber},
		{Code: ifEqual, K: call, Jf: uint8(2 + 2*len(values))},
		{Code: load, K: callArgument + 8*argument},
		{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: mask},
	}
	for _, value := range values {
		code = append(code,
			unix.SockFilter{Code: ifEqual, K: value, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(errno)})
	}
	return code
}
