package supervisor

import (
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
	name, address := machine.Hostname(spec), "127.0.1.1"
	if spec.Addr != "" {
		address, _, _ = strings.Cut(spec.Addr, "/")
	}
	hosts, err := r.Text("/etc/hosts", maxHosts)
	if err == nil {
		err = r.ReplaceFile("/etc", "hosts", extraHosts(spec)+withHost(hosts, address, name, spec.App), 0o644)
	}
	return errors.Join(err, r.ReplaceFile("/etc", "hostname", name+"\n", 0o644))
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
	added := "127.0.0.1 localhost" + hostsMark + "\n::1 localhost" + hostsMark + "\n"
	for line := range strings.Lines(hosts) {
		if strings.HasSuffix(strings.TrimSpace(line), hostsMark) {
			continue
		}
		kept.WriteString(line)
		if entry, _, _ := strings.Cut(line, "#"); slices.Contains(strings.Fields(entry), "localhost") {
			added = ""
		}
	}
	for _, name := range slices.Compact(names) {
		if name != "" && !strings.EqualFold(name, "localhost") {
			added += address + " " + name + hostsMark + "\n"
		}
	}
	return added + kept.String()
}
