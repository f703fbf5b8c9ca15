package model

import (
	"errors"
	"regexp"
	"strings"
	"unicode"
)

// Limits of Runtime.
const (
	minPidsLimit         = 8 // the threads that start a program count too
	maxPidsLimit         = 1_000_000
	maxRuntimeEntries    = 128
	maxRuntimeEntryBytes = 512
	maxHostnameBytes     = 64
)

var (
	hostnamePattern  = regexp.MustCompile(`^[A-Za-z0-9]+(([_-]+|\.)[A-Za-z0-9]+)*$`)
	groupPattern     = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
	dnsOptionPattern = regexp.MustCompile(`^[a-z0-9_-]+(:[0-9]+)?$`)
)

func (r Runtime) validateValues() error {
	if n := r.PidsLimit; n != nil && (*n < minPidsLimit || *n > maxPidsLimit) {
		return InvalidField("runtime.pidsLimit", "%d is not between %d and %d", *n, minPidsLimit, maxPidsLimit)
	}
	if n := r.ShmSizeMB; n != nil && (*n < 1 || *n > MaxMemoryMB) {
		return InvalidField("runtime.shmSizeMb", "%d is not between 1 and %d MiB", *n, MaxMemoryMB)
	}
	if name := r.Hostname; name != nil && (len(*name) > maxHostnameBytes || !hostnamePattern.MatchString(*name)) {
		return InvalidField("runtime.hostname",
			"%.80q is not a host name; use up to %d letters, digits, hyphens and dots",
			*name, maxHostnameBytes)
	}
	return nil
}

func (r Runtime) validateLists() error {
	want := func(what string, ok func(string) bool) func(string) (string, error) {
		return func(text string) (string, error) {
			if !ok(text) {
				return "", Errorf(Invalid, "%.80q is not %s", text, what)
			}
			return "", nil
		}
	}
	isCapability := func(name string) bool { return Runtime{CapDrop: []string{name}}.DroppedCapabilities() != 0 }
	isVolume := func(name string) bool { return CheckName("name", name) == nil }
	isDomain := func(name string) bool { return name == "." || domainName.MatchString(name) }
	return first(
		checkEntries("capDrop", r.CapDrop, want("ALL or a capability, such as NET_RAW", isCapability)),
		checkEntries("groupAdd", r.GroupAdd, want("the name or number of a group", groupPattern.MatchString)),
		checkEntries("dns", r.DNS, want("an IP address, such as 10.0.0.53", isPlainAddress)),
		checkEntries("dnsSearch", r.DNSSearch, want("a domain, such as example.org", isDomain)),
		checkEntries("dnsOptions", r.DNSOptions, want("an option, such as ndots:2", dnsOptionPattern.MatchString)),
		checkEntries("unsetEnv", r.UnsetEnv, want("the name of a variable", variable.MatchString)),
		checkEntries("refreshVolumes", r.RefreshVolumes, want("the name of a volume", isVolume)),
		checkEntries("aliases", r.Aliases, parseName(aliasPattern())),
		checkEntries("networks", r.Networks, parseName(networkPattern())),
		checkEntries("tmpfs", r.Tmpfs, func(text string) (string, error) {
			at, _, err := ParseTmpfs(text)
			return at, err
		}),
		checkEntries("devices", r.Devices, func(text string) (string, error) {
			_, at, err := ParseDevice(text)
			return at, err
		}),
		checkEntries("ulimits", r.Ulimits, func(text string) (string, error) {
			name, _, _ := strings.Cut(text, "=")
			_, err := ParseUlimit(text)
			return name, err
		}),
		checkEntries("sysctls", r.Sysctls, func(text string) (string, error) {
			name, _, err := ParseSysctl(text)
			return name, err
		}),
		checkEntries("extraHosts", r.ExtraHosts, func(text string) (string, error) {
			_, _, err := ParseExtraHost(text)
			return "", err
		}),
	)
}

// checkEntries checks a list of Runtime. parse returns what no two entries may share, or "".
func checkEntries(field string, entries []string, parse func(string) (key string, err error)) error {
	field = "runtime." + field
	most := maxRuntimeEntries
	if field == "runtime.unsetEnv" {
		most = MaxEnvEntries
	}
	if len(entries) > most {
		return InvalidField(field, "there are %d, at most %d are allowed", len(entries), most)
	}
	seen := map[string]bool{}
	for _, entry := range entries {
		if len(entry) > maxRuntimeEntryBytes || strings.ContainsFunc(entry, unicode.IsControl) {
			return InvalidField(field, "%.80q has a control character or more than %d bytes", entry,
				maxRuntimeEntryBytes)
		}
		key, err := parse(entry)
		if invalid, ok := errors.AsType[*Error](err); ok {
			return InvalidField(field, "%s", invalid.Message)
		}
		if key != "" && seen[key] {
			return InvalidField(field, "%s is given twice; keep one", key)
		}
		seen[key] = true
	}
	return nil
}
