package model

import (
	"math"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ulimitNames lists the resource limits of Linux by their numbers.
const ulimitNames = "cpu fsize data stack core rss nproc nofile memlock as locks sigpending msgqueue nice rtprio rttime"

// HostGateway stands for the address of the node in an entry of Runtime.ExtraHosts.
const HostGateway = "host-gateway"

var (
	// namespacedSysctl matches the kernel parameters that each instance has for itself.
	namespacedSysctl = regexp.MustCompile(`^((net|fs\.mqueue)(\.[A-Za-z0-9_-]+)+|` +
		`kernel\.(msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced|domainname))$`)
	domainName  = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_.])?$`)
	tmpfsOption = regexp.MustCompile(`^(r[ow]|(no)?(exec|suid)|nodev|(no|rel|strict)atime|nodiratime|` +
		`size=[0-9]+[kKmMgG%]?|nr_inodes=[0-9]+[kKmMgG]?|mode=0?[0-7]{1,4}|[ug]id=[0-9]{1,9})$`)
)

// Ulimit is a resource limit of a process. math.MaxUint64 means no limit.
type Ulimit struct {
	Resource   int // as for setrlimit(2)
	Soft, Hard uint64
}

// ParseUlimit parses NAME=SOFT[:HARD], in which -1 means no limit. The error is INVALID.
func ParseUlimit(text string) (Ulimit, error) {
	name, values, _ := strings.Cut(text, "=")
	soft, hard, both := strings.Cut(values, ":")
	if !both {
		hard = soft
	}
	limit := Ulimit{Resource: slices.Index(strings.Fields(ulimitNames), name)}
	if limit.Resource < 0 {
		return limit, Errorf(Invalid, "%.80q names no limit; use one of %s", text, ulimitNames)
	}
	for into, value := range map[*uint64]string{&limit.Soft: soft, &limit.Hard: hard} {
		n, err := strconv.ParseUint(value, 10, 64)
		if value == "-1" || value == "unlimited" {
			n = math.MaxUint64
		} else if err != nil {
			return limit, Errorf(Invalid, "%.80q is not NAME=SOFT[:HARD], such as nofile=1024:4096 or memlock=-1", text)
		}
		*into = n
	}
	if limit.Soft > limit.Hard {
		return limit, Errorf(Invalid, "%.80q has a soft limit above its hard limit; swap them", text)
	}
	return limit, nil
}

// ParseSysctl parses NAME=VALUE. The error is INVALID, also for a parameter of the whole node.
func ParseSysctl(text string) (name, value string, err error) {
	name, value, _ = strings.Cut(text, "=")
	switch {
	case value == "":
		err = Errorf(Invalid, "%.80q is not NAME=VALUE, such as net.core.somaxconn=1024", text)
	case !namespacedSysctl.MatchString(name):
		err = Errorf(Invalid, "an instance has no %.80q of its own; set it on the node, "+
			"or use net.*, fs.mqueue.*, kernel.shm*, kernel.msg*, kernel.sem or kernel.domainname", name)
	}
	return name, value, err
}

// ParseExtraHost parses NAME:ADDRESS or NAME=ADDRESS. The address may be HostGateway. The error is INVALID.
func ParseExtraHost(text string) (name, address string, err error) {
	if at := strings.IndexAny(text, ":="); at >= 0 {
		name = text[:at]
		address = strings.Trim(text[at+1:], "[]")
	}
	if !domainName.MatchString(name) || address != HostGateway && !isPlainAddress(address) {
		err = Errorf(Invalid, "%.80q is not NAME:ADDRESS, such as db:10.0.0.5 or node:%s", text, HostGateway)
	}
	return name, address, err
}

func isPlainAddress(text string) bool {
	address, err := netip.ParseAddr(text)
	return err == nil && address.Zone() == ""
}

// ParseDevice parses HOST_PATH[:PATH][:rwm], and returns both paths. The error is INVALID.
func ParseDevice(text string) (onNode, inInstance string, err error) {
	parts := strings.Split(text, ":")
	if last := parts[len(parts)-1]; len(parts) > 1 && strings.Trim(last, "rwm") == "" {
		if !strings.Contains(last, "r") || !strings.Contains(last, "w") {
			return "", "", Errorf(Invalid, "%.80q: access to a device cannot be restricted; leave out :%s", text, last)
		}
		parts = parts[:len(parts)-1]
	}
	onNode = path.Clean(parts[0])
	inInstance = path.Clean(parts[len(parts)-1])
	if len(parts) > 2 || !path.IsAbs(onNode) || !strings.HasPrefix(inInstance, "/dev/") {
		err = Errorf(Invalid, "%.80q is not HOST_PATH[:PATH] with a path below /dev, such as /dev/net/tun", text)
	}
	return onNode, inInstance, err
}

// ParseTmpfs parses PATH[:OPTION,...], with options of mount(8). The error is INVALID.
func ParseTmpfs(text string) (at string, options []string, err error) {
	at, rest, _ := strings.Cut(text, ":")
	at = path.Clean(at)
	if !path.IsAbs(at) || at == "/" || at == "/dev" || Within(at, "/proc") || Within(at, "/sys") {
		return "", nil, Errorf(Invalid, "no tmpfs can be mounted at %.80q; use an absolute path such as /tmp", at)
	}
	options = strings.FieldsFunc(rest, func(r rune) bool { return r == ',' })
	for _, option := range options {
		if !tmpfsOption.MatchString(option) {
			return "", nil,
				Errorf(Invalid, "%.80q is not an option of a tmpfs; use size=64m, mode=1777, uid=N, gid=N, "+
					"exec, suid or ro", option)
		}
	}
	return at, options, nil
}

// DroppedCapabilities returns the capabilities that CapDrop names.
func (r Runtime) DroppedCapabilities() CapabilitySet {
	if slices.ContainsFunc(r.CapDrop, func(name string) bool { return strings.EqualFold(name, "ALL") }) {
		return math.MaxUint64
	}
	set, _ := ParseCapabilities("capDrop", r.CapDrop) // validated
	return set
}

// ContainerOnly returns the names of the settings in use that need an OCI image which does not boot systemd.
func (r Runtime) ContainerOnly() (names []string) {
	for name, used := range map[string]bool{
		"init":      r.Init != nil && !*r.Init,
		"readOnly":  valueOr(r.ReadOnly, false),
		"capDrop":   len(r.CapDrop) > 0,
		"ulimits":   len(r.Ulimits) > 0,
		"sysctls":   len(r.Sysctls) > 0,
		"shmSizeMb": r.ShmSizeMB != nil,
		"tty":       valueOr(r.TTY, false),
		"devices":   len(r.Devices) > 0,
		"tmpfs":     len(r.Tmpfs) > 0,
	} {
		if used {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
