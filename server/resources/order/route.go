package order

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// Route is what the visitors of an address get. The zero value stands for no route.
type Route struct {
	model.Host
	// Passwords has the hashes of Users. They are stored apart from a plan, to stay out of the change log.
	Passwords map[string]string `json:"-"`
	// Login is the service of the forward authentication, if the update can wait for that service.
	Login model.AppID `json:"login,omitempty"`
	// IsForeign marks the route of another project, an instance or the console. A plan never changes or copies it.
	IsForeign bool `json:"-"`
	// IsCopy marks the copy of a wider route.
	IsCopy bool `json:"isCopy,omitempty"`
	// IsInexact marks a copy that would strip or redirect differently than the wider route, if it were stored.
	IsInexact bool `json:"isInexact,omitempty"`
}

// Routes has routes by address, as NAME[/PATH].
type Routes map[string]Route

// Exists reports false for the zero value.
func (r Route) Exists() bool { return r.Name != "" }

// Target returns the service that gets the requests, or "" if the route redirects or refuses them.
func (r Route) Target() model.AppID {
	if r.RedirectTo != "" || len(r.Withheld) > 0 {
		return ""
	}
	return r.AppID
}

// IsClosed reports whether an update keeps the route from serving.
func (r Route) IsClosed() bool { return slices.Contains(r.Withheld, routing.OldRelease) }

// IsWithheld reports whether the route is not served for another reason than an update.
func (r Route) IsWithheld() bool { return len(r.opened().Withheld) > 0 }

// LimitsNetworks reports false for a list of networks that admits everybody.
func (r Route) LimitsNetworks() bool {
	isEverybody := func(network string) bool { return strings.HasSuffix(network, "/0") }
	return len(r.AllowFrom) > 0 && !slices.ContainsFunc(r.AllowFrom, isEverybody)
}

func (r Route) closed() Route {
	r.Withheld = append(r.opened().Withheld, routing.OldRelease)
	return r
}

func (r Route) opened() Route {
	r.Withheld = slices.DeleteFunc(slices.Clone(r.Withheld), func(name string) bool { return name == routing.OldRelease })
	return r
}

// tightened returns the route with the passwords and networks of wanted. If wanted is a copy, the address is being
// removed and keeps its own, because more people may know the password of the wider route.
func (r Route) tightened(wanted Route) Route {
	if keepsOwn := wanted.IsCopy && len(r.Users) > 0; len(wanted.Users) > 0 && !keepsOwn {
		r.Users, r.Passwords = wanted.Users, wanted.Passwords
	}
	if keepsOwn := wanted.IsCopy && r.LimitsNetworks(); wanted.LimitsNetworks() && !keepsOwn {
		r.AllowFrom = wanted.AllowFrom
	}
	r.Public = r.Public && wanted.Public
	return r
}

func (r Route) withLoginOf(other Route) Route {
	r.ForwardAuth, r.AuthHeaders, r.Login = other.ForwardAuth, other.AuthHeaders, other.Login
	return r
}

// withRestrictionsOf returns the route with the restrictions of other in place of its own.
func (r Route) withRestrictionsOf(other Route) Route {
	r.Users, r.Passwords, r.AllowFrom = other.Users, other.Passwords, other.AllowFrom
	r.Public = other.Public
	if r.ForwardAuth != other.ForwardAuth {
		r = r.withLoginOf(other)
	}
	if r.IsWithheld() || other.IsWithheld() {
		r.Withheld, r.Waived = other.opened().Withheld, other.Waived
	}
	return r
}

// admitsSamePeople compares users and not hashes, because each address has its own hash of the same password.
func (r Route) admitsSamePeople(other Route) bool {
	return slices.Equal(r.Users, other.Users) && slices.Equal(r.AllowFrom, other.AllowFrom) &&
		r.ForwardAuth == other.ForwardAuth
}

func (r Route) hasRestrictionsOf(other Route) bool {
	return r.admitsSamePeople(other) && maps.Equal(r.Passwords, other.Passwords) && slices.Equal(r.Withheld, other.Withheld)
}

// HasSettingsOf reports whether two routes treat the visitors whom they admit alike.
func (r Route) HasSettingsOf(other Route) bool {
	settings := func(h model.Host) model.Host {
		h.Users, h.AllowFrom, h.ForwardAuth, h.Withheld, h.Waived = nil, nil, "", nil, nil
		h.Pinned, h.Public, h.Targets = false, false, nil
		h.Headers, h.Redirects = slices.Concat(h.Headers), slices.Concat(h.Redirects) // nil if they are empty
		h.AuthHeaders = slices.Concat(h.AuthHeaders)
		return h
	}
	return reflect.DeepEqual(settings(r.Host), settings(other.Host))
}

func (r Route) servesLike(other Route) bool {
	return r.HasSettingsOf(other) && r.hasRestrictionsOf(other)
}

func splitAddress(address string) (name, path string) {
	name, _, _ = strings.Cut(address, "/")
	return name, address[len(name):]
}

// siteOf returns the name whose routes get the requests for a name: its own, or else its wildcard.
func (all Routes) siteOf(name string) string {
	if all[name].Exists() {
		return name
	}
	for _, r := range all {
		if r.Name == name {
			return name
		}
	}
	return routing.Wildcard(name)
}

// At returns the route of an address, or a copy of the wider route that gets its requests. It returns the zero value if
// there is none, or if the route is foreign.
func (all Routes) At(address string) Route {
	name, path := splitAddress(address)
	site, prefix := all.siteOf(name), path
	for !all[site+prefix].Exists() && prefix != "" {
		prefix = prefix[:strings.LastIndex(prefix, "/")]
	}
	r := all[site+prefix]
	if !r.Exists() || r.IsForeign {
		return Route{}
	}
	if site+prefix == address {
		return r
	}
	if prefix != path {
		r.StripPath = r.StripPath && prefix != ""
		r.IsInexact = r.IsInexact || r.StripPath || r.RedirectTo != ""
	}
	r.Name, r.Path, r.Pinned, r.IsCopy = name, path, false, true
	return r
}

// addressesOf returns the addresses of all sides, sorted. A name with routes of its own hides its whole wildcard, so
// each name also gets the paths of the wildcard that covers it on one side.
func addressesOf(sides ...Routes) []string {
	found := map[string]bool{}
	for _, side := range sides {
		for address, r := range side {
			found[address] = found[address] || !r.IsForeign
		}
	}
	maps.DeleteFunc(found, func(_ string, isOwn bool) bool { return !isOwn })
	addresses := slices.Collect(maps.Keys(found))
	for _, side := range sides {
		for _, wildcard := range side {
			if !strings.HasPrefix(wildcard.Name, "*") || wildcard.IsForeign {
				continue
			}
			for address := range found {
				if name, _ := splitAddress(address); side.siteOf(name) == wildcard.Name {
					addresses = append(addresses, name+wildcard.Path)
				}
			}
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// expanded returns the routes with a copy for each of some addresses that a wider route covers.
func (all Routes) expanded(addresses []string) Routes {
	expanded := Routes{}
	maps.Copy(expanded, all)
	for _, address := range addresses {
		if r := all.At(address); r.Exists() {
			expanded[address] = r
		}
	}
	return expanded
}

// compact deletes the copies without which visitors get the same, and closes the inexact ones that remain.
func (all Routes) compact() {
	for _, address := range slices.Sorted(maps.Keys(all)) {
		if all[address].IsCopy && all.repeatsWildcard(all[address].Name) {
			name := all[address].Name
			maps.DeleteFunc(all, func(_ string, r Route) bool { return r.Name == name })
		}
	}
	for _, address := range slices.Sorted(maps.Keys(all)) {
		r := all[address]
		if !r.IsCopy {
			continue
		}
		delete(all, address)
		switch {
		case all.siteOf(r.Name) == r.Name && all.At(address).servesLike(r):
		case r.IsInexact:
			all[address] = r.closed()
		default:
			all[address] = r
		}
	}
}

// repeatsWildcard reports whether a name has only copies, and its wildcard would serve each path alike.
func (all Routes) repeatsWildcard(name string) bool {
	without := maps.Clone(all)
	maps.DeleteFunc(without, func(_ string, r Route) bool { return r.Name == name })
	for _, r := range all {
		if r.Name == name && !r.IsCopy {
			return false
		}
		isCompared := r.Name == name || r.Name == routing.Wildcard(name)
		if isCompared && !without.At(name+r.Path).servesLike(all.At(name+r.Path)) {
			return false
		}
	}
	return true
}
