package model

import (
	"slices"
	"strconv"
	"strings"
)

// capabilityNames lists the capabilities of Linux by their numbers.
const capabilityNames = `CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP LINUX_IMMUTABLE
	NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE
	SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL
	SETFCAP MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF CHECKPOINT_RESTORE`

// CapabilitySet is a set of Linux capabilities. Bit n stands for capability n.
type CapabilitySet uint64

// DefaultCapabilities apply to instances from OCI images, as in Docker: AUDIT_WRITE, CHOWN, DAC_OVERRIDE,
// FOWNER, FSETID, KILL, MKNOD, NET_BIND_SERVICE, NET_RAW, SETFCAP, SETGID, SETPCAP, SETUID and SYS_CHROOT.
const DefaultCapabilities CapabilitySet = 0xa80425fb

// ParseCapabilities parses names such as NET_ADMIN, in any case and with or without CAP_. INVALID names the field.
func ParseCapabilities(field string, names []string) (CapabilitySet, error) {
	var set CapabilitySet
	for _, name := range names {
		n := slices.Index(strings.Fields(capabilityNames), strings.TrimPrefix(strings.ToUpper(name), "CAP_"))
		if n < 0 {
			return 0, InvalidField(field,
				"%.80q is not a capability; use a name from capabilities(7), such as NET_ADMIN or SYS_NICE", name)
		}
		set |= 1 << n
	}
	return set, nil
}

func checkCapabilities(field string, names []string) error {
	if len(names) > MaxMapEntries {
		return InvalidField(field, "there are %d, at most %d are allowed", len(names), MaxMapEntries)
	}
	_, err := ParseCapabilities(field, names)
	return err
}

// Names returns the names of the capabilities, sorted and without CAP_.
func (s CapabilitySet) Names() []string {
	names := []string{}
	for n, name := range strings.Fields(capabilityNames) {
		if s>>n&1 == 1 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Mask returns the set in hex digits, as /proc has it. It returns "" for the empty set.
func (s CapabilitySet) Mask() string {
	if s == 0 {
		return ""
	}
	return strconv.FormatUint(uint64(s), 16)
}

// Capabilities returns the capabilities that root had in the instance when its node last reported it as running.
func (i *Instance) Capabilities() []string { return i.reportedCapabilities().Names() }

func (i *Instance) reportedCapabilities() CapabilitySet {
	if i.CapabilityMask == "" { // none are known
		return 0
	}
	set, _ := strconv.ParseUint(i.CapabilityMask, 16, 64)
	return CapabilitySet(set)
}
