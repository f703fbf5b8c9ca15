package pagecheck

import (
	"cmp"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// ProtocolOf returns HTTP or HTTPS if the number of a forwarded port or a check of it shows that, and otherwise "".
// mainPort is the port of checks that name none.
func ProtocolOf(m model.PortMapping, mainPort int, checks []model.Check) model.HostProtocol {
	if !IsSingleTCP(m) {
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

// GuessProtocol is ProtocolOf that also accepts the usual ports of web apps, in the replica or on the node. Only a request
// shows whether the guess is right.
func GuessProtocol(m model.PortMapping, mainPort int, checks []model.Check) model.HostProtocol {
	if !IsSingleTCP(m) {
		return ""
	}
	return cmp.Or(ProtocolOf(m, mainPort, checks), usualProtocol(m.Target), usualProtocol(m.Port))
}

// IsSingleTCP reports whether a mapping forwards one TCP port.
func IsSingleTCP(m model.PortMapping) bool { return m.Protocol != model.UDP && m.Size() == 1 }

func usualProtocol(port int) model.HostProtocol {
	switch port {
	case 443, 4443, 8443, 9443:
		return model.HostHTTPS
	case 80, 81, 3000, 3001, 4000, 4200, 5000, 5173, 8000, 8001, 8008, 8080, 8081, 8088, 8090, 8888, 9000, 9090:
		return model.HostHTTP
	}
	return ""
}
