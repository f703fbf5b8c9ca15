// Package grant has the syntax of what the key of one project may use beyond that project, such as host=shop.example,
// and of what the key of a node may publish. It says which grant covers which use, but not what needs a grant.
package grant

import (
	"errors"
	"net/netip"
	"path"
	"strconv"
	"strings"
)

// Kind is the part of a grant before its equals sign.
type Kind string

// The kinds for names that the projects of a cluster share.
const (
	Host     Kind = "host"
	Port     Kind = "port"
	Network  Kind = "network"
	Volume   Kind = "volume"
	Image    Kind = "image"
	Registry Kind = "registry"
	Feed     Kind = "feed"
	Auth     Kind = "auth"
)

// The kinds that give power over a node. The last two have no value.
const (
	Capability   Kind = "capability"
	Path         Kind = "path"
	Device       Kind = "device"
	SystemImages Kind = "system-images"
	DeployURL    Kind = "deploy-url"
)

// Address confirms the address that a node claims. Keys of nodes have only this kind and Feed.
const Address Kind = "address"

// Grant is a permission, or the use that needs it.
type Grant struct {
	Kind  Kind
	Value string
}

// With returns the grant of a value.
func (k Kind) With(value string) Grant {
	switch k {
	case Capability:
		value = strings.TrimPrefix(strings.ToUpper(value), "CAP_")
	case Path, Device:
		value = path.Clean(value)
	case Network, Registry, Auth:
		value = strings.ToLower(value)
	case Port:
		value = strings.TrimSuffix(value, "/tcp")
	case Address:
		if addr, err := netip.ParseAddr(value); err == nil {
			value = addr.Unmap().String()
		}
	}
	return Grant{k, value}
}

// Of returns the grant of a text, which it does not check.
func Of(text string) Grant {
	kind, value, _ := strings.Cut(text, "=")
	return Kind(kind).With(value)
}

// String returns KIND=VALUE, or only the kind.
func (g Grant) String() string {
	if g.Value == "" {
		return string(g.Kind)
	}
	return string(g.Kind) + "=" + g.Value
}

// Check returns advice on the right form if the grant is not valid.
func (g Grant) Check() error {
	var form string
	var valid bool
	plain := g.Value != "" && !strings.ContainsAny(g.Value, "*,= ")
	switch first, second, _ := strings.Cut(g.Value, "/"); g.Kind {
	case Host:
		form, valid = "=NAME[/PATH]", first != ""
	case Port:
		_, valid = parsePorts(g.Value)
		form = "=[ADDRESS:]PORT[-LAST][/udp], or port=any"
	case Network, Volume, Registry, Capability:
		form, valid = "=NAME", plain && first == g.Value
	case Image:
		form, valid = "=NAME", plain
	case Feed:
		form, valid = "=CLUSTER/SERVICE", plain && first != "" && second != ""
	case Address:
		addr, err := netip.ParseAddr(g.Value)
		form, valid = "=IP", err == nil && addr.Zone() == ""
	case Auth:
		form, valid = "=PROJECT/APP", plain && first != "" && second != ""
	case Path, Device:
		form, valid = "=/ABSOLUTE/PATH", path.IsAbs(g.Value)
	case SystemImages, DeployURL:
		valid = g.Value == ""
	default:
		return errors.New("use host=, port=, network=, volume=, image=, registry=, feed=, auth=, capability=, path=, " +
			"device=, system-images or deploy-url; for a node, feed= or address=")
	}
	if !valid {
		return errors.New("use " + string(g.Kind) + form)
	}
	return nil
}

// Risk says what the grant gives beyond a project. It is empty for a shared name.
func (g Grant) Risk() string {
	switch g.Kind {
	case Capability:
		return "an added capability can be enough to become root on a node"
	case Path:
		return "the key reads and writes these files of a node as root"
	case Device:
		return "the key controls this device of a node"
	case SystemImages:
		return "without a user namespace, this image has SYS_ADMIN, so the key is root on every node"
	case DeployURL:
		return "the key makes agents download any URL, also from their own networks"
	}
	return ""
}

// Covers reports whether the grant permits a use. A directory or a host covers the paths below it, a wildcard the names
// of one more label, and a range its ports, at any address unless it has one.
func (g Grant) Covers(use Grant) bool {
	if g.Kind != use.Kind {
		return false
	}
	switch g.Kind {
	case Path, Device:
		return isWithin(use.Value, g.Value)
	case Host:
		label, parent, _ := strings.Cut(use.Value, ".")
		return isWithin(use.Value, g.Value) || !strings.Contains(label, "/") && isWithin("*."+parent, g.Value)
	case Port:
		have, granted := parsePorts(g.Value)
		want, valid := parsePorts(use.Value)
		return granted && valid && have.udp == want.udp && have.first <= want.first && want.last <= have.last &&
			(have.address == "" || have.address == want.address)
	}
	return g == use
}

func isWithin(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}

type ports struct {
	address     string
	first, last uint64 // 0: the node chooses
	udp         bool
}

func parsePorts(text string) (p ports, valid bool) {
	text, p.udp = strings.CutSuffix(text, "/udp")
	if host, ports, hasHost := strings.CutLast(text, ":"); hasHost {
		address, err := netip.ParseAddr(strings.Trim(host, "[]"))
		if err != nil {
			return p, false
		}
		p.address, text = address.String(), ports
	}
	if text == "any" {
		return p, true
	}
	first, last, isRange := strings.Cut(text, "-")
	if !isRange {
		last = first
	}
	var firstErr, lastErr error
	p.first, firstErr = strconv.ParseUint(first, 10, 16)
	p.last, lastErr = strconv.ParseUint(last, 10, 16)
	return p, firstErr == nil && lastErr == nil && p.first > 0 && p.first <= p.last
}
