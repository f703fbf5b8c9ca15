package phrase

import (
	"cmp"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// audience says who reaches a forwarded port. A greater one is wider.
type audience int

const (
	ownMachine audience = iota + 1
	oneAddress
	allAddresses
)

func audienceAt(address string) audience {
	switch {
	case address == "", address == "0.0.0.0":
		return allAddresses
	case strings.HasPrefix(address, "127."):
		return ownMachine
	}
	return oneAddress
}

// Listener returns a host at which a port answers, and who reaches it. at is the address at which the port is
// published; "": all addresses of its node.
func Listener(at, nodeAddress string) (host, who string) {
	switch audienceAt(at) {
	case allAddresses:
		return nodeAddress, "public: all addresses"
	case ownMachine:
		return at, "its machine only"
	default:
		return at, "whoever reaches this address"
	}
}

// WidestPort returns the node port to show where there is room for only one, so that a private port does not conceal a
// public one. Among equals, that is the main port. Its number is 0 if the service has none.
func WidestPort(s *model.Service, defaultAddress string) (widest model.Published) {
	consider := func(p model.Published) {
		p.Address = cmp.Or(p.Address, defaultAddress)
		if p.Port != 0 && (widest.Port == 0 || audienceAt(p.Address) > audienceAt(widest.Address)) {
			widest = p
		}
	}
	if s.Publish != nil {
		consider(*s.Publish)
	}
	for _, m := range s.Runtime.Ports {
		consider(m.Published())
	}
	return widest
}
