package plans

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// leftOutChange is a change that the file makes to a served domain, and that needs a skipped app.
type leftOutChange struct {
	owner model.AppID // serves the domain now
	// skipped is the name of the app that the change needs.
	skipped string
	// effect describes the change, as in "moves shop.example".
	effect string
	// dropsDomain reports that the request would take the domain from its owner, and give it to nobody.
	dropsDomain bool
}

// refuseLeftOutChanges returns the step that refuses a request for some services, if the request releases or prunes a
// service that serves a domain or is behind it, and leaves out that domain's move, new name or new restriction.
//
// Only a whole update can order these. For example, a file puts a login proxy in front of web, and turns off the login
// of api, on which web depends. A release of api alone would open the site. before is the state before the change.
func (c *change) refuseLeftOutChanges(before View) state.Mutation {
	changes := c.findLeftOutChanges(before)
	return func(v View, _ *Writes) error {
		for _, change := range changes {
			if change.dropsDomain || c.changesAppsBehind(v, change.owner) {
				return model.Errorf(model.Conflict, "the file %s, and that needs the service %s, which this request "+
					"leaves out: run muster up for all services", change.effect, change.skipped)
			}
		}
		return nil
	}
}

// changesAppsBehind reports whether the change releases or prunes an app, or one on which the app depends.
func (c *change) changesAppsBehind(v View, front model.AppID) bool {
	touched := slices.Clone(c.removed)
	for _, m := range c.members {
		if c.changed[m.App.Name] {
			touched = append(touched, c.app(v, m))
		}
	}
	isFront := func(a *model.App) bool { return a.ID == front }
	return slices.ContainsFunc(touched, func(a *model.App) bool {
		return isFront(a) || slices.ContainsFunc(projects.Dependents(v, a), isFront)
	})
}

// findLeftOutChanges compares the domains that the file gives to the skipped apps with those that are served.
func (t *Target) findLeftOutChanges(v View) (changes []leftOutChange) {
	if t.keepsApps { // it has no file
		return nil
	}
	var added leftOutChange // of any new domain, which may be the new name of each one that ends
	for _, m := range t.skipped {
		routes := hosts.RoutesOf(v, m.hostKeys())
		for _, wanted := range m.App.Hosts {
			key := normalizedKey(wanted)
			if key == "" || wanted.LacksConsent() {
				continue
			}
			change := leftOutChange{skipped: m.App.Name}
			served := routes.Serving(key)
			switch {
			case served == nil:
				added = leftOutChange{skipped: m.App.Name, effect: key}
				continue
			case served.Name+served.Path == key && !t.isOwnerOf(m, served):
				change.effect, change.dropsDomain = "moves "+key, t.dropsHost(served)
			case routes.LacksRestriction(wanted):
				change.effect = "restricts " + key
			default:
				continue
			}
			change.owner = served.AppID
			changes = append(changes, change)
		}
	}
	if added.skipped == "" {
		return changes
	}
	for _, h := range t.endingHosts(v) {
		changes = append(changes, leftOutChange{
			owner:       h.AppID,
			skipped:     added.skipped,
			effect:      "replaces " + h.Name + h.Path + " by " + added.effect,
			dropsDomain: t.dropsHost(h),
		})
	}
	return changes
}

func (t *Target) isOwnerOf(m *member, h *model.Host) bool {
	return strings.EqualFold(h.AppName, model.AppPath(t.Name, m.App.Name))
}

// endingHosts returns the served domains of the project that the file no longer has, or turns into redirects.
func (t *Target) endingHosts(v View) (ending []*model.Host) {
	for _, a := range projects.MembersOf(v, t.Name) {
		for _, h := range hosts.Of(v, a.ID) {
			key := h.Name + h.Path
			outlastsFile := h.Pinned && !t.lacks(a.Name)
			if len(h.Withheld) > 0 || outlastsFile || t.removesHost(key) {
				continue
			}
			if !t.describes(func(m *member) bool { return m.continuesToServe(h) }) {
				ending = append(ending, h)
			}
		}
	}
	return ending
}

// dropsHost reports whether a member stops serving one of its present domains, although no flag removes that domain.
func (t *Target) dropsHost(h *model.Host) bool {
	drops := func(m *member) bool { return t.isOwnerOf(m, h) && !m.continuesToServe(h) }
	return !h.Pinned && !t.removesHost(h.Name+h.Path) && slices.ContainsFunc(t.members, drops)
}

// continuesToServe reports whether the file gives an app a present domain, and does not turn it into a redirect.
func (m *member) continuesToServe(present *model.Host) bool {
	return slices.ContainsFunc(m.App.Hosts, func(h model.HostInput) bool {
		beginsToRedirect := present.RedirectTo == "" && isRedirect(h)
		return normalizedKey(h) == present.Name+present.Path && !beginsToRedirect
	})
}

func isRedirect(h model.HostInput) bool { return base.ValueOrZero(h.RedirectTo) != "" }

// hostsOfSkipped returns the hosts that the file gives to the skipped apps.
func (t *Target) hostsOfSkipped() (keys []string) {
	for _, m := range t.skipped {
		keys = append(keys, m.hostKeys()...)
	}
	return keys
}

// hostKeys returns the hosts that the file gives to an app, as NAME[/PATH].
func (m *member) hostKeys() (keys []string) {
	for _, h := range m.App.Hosts {
		if key := normalizedKey(h); key != "" && !h.LacksConsent() {
			keys = append(keys, key)
		}
	}
	return keys
}

// normalizedKey returns NAME[/PATH] for an input that hosts.Prepare may not have seen, or "" if the name is invalid.
func normalizedKey(h model.HostInput) string {
	name, path, err := routing.ParseHost(h.Host)
	if err != nil {
		return ""
	}
	return name + path
}
