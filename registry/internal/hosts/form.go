package hosts

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// hostForm is a host with its passwords, whether or not it is stored. The zero value stands for no host.
type hostForm struct {
	Host    *model.Host `json:"host"`
	Secrets hostSecrets `json:"secrets"`
}

// lift is a kind of restriction that ends. Other passwords, users or networks are no lifting, because a revocation must
// never wait.
type lift string

// The kinds of lifting. They are stored, and are the keys of --host that make the change.
const (
	liftsLogin       lift = "logins"
	liftsForwardAuth lift = "forward-auth"
	liftsNetworks    lift = "allow-from"
	liftsWithholding lift = "waive"
)

// formOf returns the form of a stored host.
func formOf(v View, h *model.Host) hostForm { return hostForm{h, secretsOf(v, keyOf(h))} }

// restrictions returns a text that differs if the restrictions of two forms do. It has hashes of passwords, and is
// empty only for no host.
func (f hostForm) restrictions() string {
	if f.Host == nil {
		return ""
	}
	return fmt.Sprintf("%q %q %q %q", f.Secrets.Users, f.Host.AllowFrom, f.Host.ForwardAuth, f.Host.Withheld)
}

// at returns a copy for the requests of NAME[/PATH], which a wider host may get.
func (f hostForm) at(key string) hostForm {
	f.Host = new(*f.Host)
	f.Host.Name, _, _ = strings.Cut(key, "/")
	f.Host.Path = key[len(f.Host.Name):]
	return f
}

// withRestrictionsOf returns a copy that also has each kind of restriction which only old has.
func (f hostForm) withRestrictionsOf(old hostForm) hostForm {
	h := new(*f.Host)
	if !authenticates(h) && authenticates(old.Host) {
		h.Users, h.ForwardAuth, h.AuthHeaders = old.Host.Users, old.Host.ForwardAuth, old.Host.AuthHeaders
		f.Secrets = old.Secrets
	}
	if admitsAllNetworks(h) && !admitsAllNetworks(old.Host) {
		h.AllowFrom = old.Host.AllowFrom
	}
	if withheld := unshielded(old.Host).Withheld; len(withheld) > 0 {
		h.Withheld, h.Waived = withheld, old.Host.Waived
	}
	return hostForm{h, f.Secrets}
}

// leadingAs returns a copy that passes its requests to the same place as old.
func (f hostForm) leadingAs(old *model.Host) hostForm {
	h := new(*f.Host)
	h.AppID, h.AppName, h.Pinned = old.AppID, old.AppName, old.Pinned
	h.Port, h.Protocol, h.Targets = old.Port, old.Protocol, old.Targets
	h.StripPath = old.StripPath && old.Path == h.Path
	return hostForm{h, f.Secrets}
}

// store writes the host with a key, or deletes it for the zero value. It writes nothing if that is stored already.
func (f hostForm) store(v View, w *Writes, key string) error {
	const reason = "it follows the progress of an update"
	if f.Host == nil {
		storedHosts.Delete(v, w, key, reason)
		return nil
	}
	if stored := storedHosts.Get(v, key); stored != nil && slices.Equal(seal(formOf(v, stored)), seal(f)) {
		return nil
	}
	return putHost(v, w, f, reason)
}

// liftsBetween returns the kinds of restriction that a result of withRestrictionsOf has added to a host.
func liftsBetween(guarded, open *model.Host) (all []lift) {
	add := func(applies bool, kind lift) {
		if applies {
			all = append(all, kind)
		}
	}
	add(len(guarded.Users) > len(open.Users), liftsLogin)
	add(guarded.ForwardAuth != open.ForwardAuth, liftsForwardAuth)
	add(!slices.Equal(guarded.AllowFrom, open.AllowFrom), liftsNetworks)
	add(len(guarded.Withheld) > 0, liftsWithholding)
	return all
}

func copyRestrictions(to, from *model.Host) {
	to.Users, to.ForwardAuth, to.AuthHeaders = from.Users, from.ForwardAuth, from.AuthHeaders
	to.AllowFrom, to.Withheld, to.Waived = from.AllowFrom, from.Withheld, from.Waived
}

func admitsAllNetworks(h *model.Host) bool {
	return len(h.AllowFrom) == 0 || slices.ContainsFunc(h.AllowFrom, isEverybody)
}
