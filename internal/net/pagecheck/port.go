package pagecheck

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// ProtocolOf returns HTTP or HTTPS if the number of a forwarded port or a check of it shows that, and otherwise "".
// mainPort is the port of checks that name none.
func ProtocolOf(m model.PortMapping, mainPort int, checks []model.Check) model.HostProtocol {
	if m.Protocol == model.UDP || m.Size() > 1 {
		return ""
	}
	checked := slices.IndexFunc(checks, func(c model.Check) bool {
		return c.Kind == model.HTTPCheck && cmp.Or(c.Port, mainPort) == m.Target
	})
	switch {
	case checked >= 0 && checks[checked].TLS, checked < 0 && m.Target == 443:
		return model.HostHTTPS
	case checked >= 0, m.Port == 80, m.Target == 80:
		return model.HostHTTP
	}
	return ""
}
