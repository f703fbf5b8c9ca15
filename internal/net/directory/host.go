package directory

import (
	"net/netip"
	"slices"
	"strings"
)

// Detour describes how an instance reaches a host if the public address of its name fails.
type Detour struct {
	Host      string       // the name itself, or the wildcard that covers it
	Ingresses []netip.Addr // the best first
}

// Detour returns nil unless a name in lower case belongs to a host to which the asker may be led.
func (d *Directory) Detour(asker *Member, name string) *Detour {
	if _, exact := d.hosts[name]; !exact {
		_, parent, _ := strings.Cut(name, ".")
		name = "*." + parent
	}
	if !d.hosts[name] || asker == nil || !asker.Address.Is4() || asker.IsInternal() {
		return nil
	}
	const subnetBits = 24
	gateway := netip.PrefixFrom(asker.Address, subnetBits).Masked().Addr().Next()
	others := slices.DeleteFunc(slices.Clone(d.cluster.Ingresses), func(at netip.Addr) bool { return at == gateway })
	return &Detour{name, append([]netip.Addr{gateway}, others...)}
}
