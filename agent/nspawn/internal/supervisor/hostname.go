package supervisor

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

const (
	// hostsMark ends the lines of /etc/hosts that are replaced at each start.
	hostsMark = " # set by muster"
	// maxHosts is the size in bytes above which /etc/hosts is not changed.
	maxHosts = 8 << 20
)

// setHostname writes the machine's name to /etc/hostname, from which an init sets it again, and to /etc/hosts. There
// the name of its app gets its own address too, because programs bind to that name.
func setHostname(r machine.Rootfs, spec driver.Spec) error {
	name := machine.Hostname(spec)
	hosts, err := r.Text("/etc/hosts", maxHosts)
	if err == nil {
		err = r.ReplaceFile("/etc", "hosts", extraHosts(spec)+withHost(hosts, ownAddress(spec), name, spec.App), 0o644)
	}
	return errors.Join(err, r.ReplaceFile("/etc", "hostname", name+"\n", 0o644))
}

// setOwnHostname is setHostname for a system whose owner may have chosen another name, or listed a name in /etc/hosts.
func setOwnHostname(r machine.Rootfs, spec driver.Spec) error {
	failed := r.SetOwnHostname(machine.Hostname(spec))
	hosts, err := r.Text("/etc/hosts", maxHosts)
	names := slices.DeleteFunc([]string{r.OwnHostname(), machine.Hostname(spec)},
		func(name string) bool { return listsName(hosts, name) })
	if refreshed := extraHosts(spec) + withHost(hosts, ownAddress(spec), names...); err == nil && refreshed != hosts {
		err = r.ReplaceFile("/etc", "hosts", refreshed, 0o644)
	}
	return errors.Join(failed, err)
}

func ownAddress(spec driver.Spec) string {
	address, _, _ := strings.Cut(spec.Addr, "/")
	return cmp.Or(address, "127.0.1.1")
}

// isMarked also accepts a line that cloud-init has rewritten without the space before its comment.
func isMarked(line string) bool {
	return strings.HasSuffix(strings.TrimSpace(line), strings.TrimSpace(hostsMark))
}

// listsName reports whether a line of /etc/hosts that is not muster's has a name.
func listsName(hosts, name string) bool {
	isName := func(word string) bool { return strings.EqualFold(word, name) }
	for line := range strings.Lines(hosts) {
		entry, _, _ := strings.Cut(line, "#")
		if !isMarked(line) && slices.ContainsFunc(strings.Fields(entry), isName) {
			return true
		}
	}
	return false
}

// extraHosts returns the lines of /etc/hosts for Runtime.ExtraHosts.
func extraHosts(spec driver.Spec) string {
	var lines strings.Builder
	for _, entry := range spec.Runtime.ExtraHosts {
		name, address, _ := model.ParseExtraHost(entry) // validated
		if address == model.HostGateway {
			address = spec.Gateway
		}
		if address != "" { // a machine without a network has no gateway
			lines.WriteString(address + " " + name + hostsMark + "\n")
		}
	}
	return lines.String()
}

// withHost returns the text of /etc/hosts with a line for each name, and with localhost if that is missing. The new
// lines come first, because the first match wins.
func withHost(hosts, address string, names ...string) string {
	var kept strings.Builder
	for line := range strings.Lines(hosts) {
		if !isMarked(line) {
			kept.WriteString(line)
		}
	}
	added := ""
	if !listsName(hosts, "localhost") {
		added = "127.0.0.1 localhost" + hostsMark + "\n::1 localhost" + hostsMark + "\n"
	}
	for _, name := range slices.Compact(names) {
		if name != "" && !strings.EqualFold(name, "localhost") {
			added += address + " " + name + hostsMark + "\n"
		}
	}
	return added + kept.String()
}
