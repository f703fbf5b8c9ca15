package app

import (
	"fmt"
	"io"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

// shownAddresses is the number of addresses after which a deployment only counts the others.
const shownAddresses = 6

const onlyInside = "for the apps of its project; --host NAME or --publish PORT makes it public"

// printAddresses prints the links of an app's hosts, and its forwarded ports.
func printAddresses(w io.Writer, o outcome) {
	for _, h := range o.Hosts {
		_, _ = fmt.Fprintf(w, "address: %s\n", describe.HostLink(h))
	}
	text := describeAddresses(o.Deployment, o.described)
	if text != "" && (len(o.Hosts) == 0 || !strings.HasSuffix(text, onlyInside)) {
		_, _ = fmt.Fprintf(w, "address: %s\n", output.OneLine(text))
	}
}

// describeAddresses says where an app is reached, or will be. It returns "" for an app without a port or replicas.
func describeAddresses(d *client.Deployment, addresses []string) string {
	if more := len(addresses) - shownAddresses; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(addresses[:shownAddresses], ", "), more)
	}
	spec := &d.Release.Spec
	var fixed []string
	for _, m := range spec.Ports {
		if m.Fixed() {
			fixed = append(fixed, strings.TrimPrefix(m.Address+":"+describe.NodePorts(m), ":"))
		}
	}
	switch {
	case len(addresses) > 0 || d.App.Replicas == 0:
		return strings.Join(addresses, ", ")
	case len(fixed) > 0:
		return "port " + strings.Join(fixed, ", ") + " of each node that runs it"
	case len(spec.Ports) > 0:
		return "assigned when a replica starts; see muster app show " + output.AppPath(d.App)
	case spec.Port != 0:
		return fmt.Sprintf("%s:%d %s", d.App.Name, spec.Port, onlyInside)
	}
	return ""
}
