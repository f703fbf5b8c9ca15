package plans

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/platform/apps/projects"
	"github.com/muster-cloud/muster/server/resources/appstate"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// replaceFileHosts lets a second project, such as staging, run from a file whose domains belong to the first project.
//
// If the file has a domain of another project, and the request pins domains, then the project serves its pinned domains
// in place of all those in the file. The project remembers that. Otherwise it would take the domains of production
// while production is down, and each new one that reaches staging first.
//
// A pinned domain gets the settings and the paths of the domain that it replaces, so that staging is no more open than
// production. For example, if the file has shop.example and shop.example/admin with a login, then the pinned domain
// staging.example brings staging.example/admin with that login.
func (t *Target) replaceFileHosts(v View) error {
	if appstate.CopyNamed(v, t.Name) != nil { // a copy drops the domains anyway
		return nil
	}
	earlier := projects.AppliedOf(v, t.Name).ReplacedHosts
	if len(earlier) == 0 {
		if begins, err := t.beginsToReplaceHosts(v); err != nil || !begins {
			return err
		}
	}
	r := hostReplacement{
		Target:  t,
		apps:    slices.Concat(t.members, t.skipped),
		inFile:  map[*member][]model.HostInput{},
		earlier: earlier,
	}
	for _, m := range r.apps {
		r.separateFileHosts(m)
	}
	kept, err := r.keepOrMovePinned(v)
	if err != nil {
		return err
	}
	r.copySettingsAndPaths(kept)
	r.warnOfUnserved(v)
	return nil
}

func isUnpinned(h model.HostInput) bool { return !base.ValueOrZero(h.Pinned) }

// beginsToReplaceHosts reports whether the request pins domains, and its file has a domain of another project.
// CONFLICT: the request pins none. A project that serves a domain of its file never begins, so that it loses none.
func (t *Target) beginsToReplaceHosts(v View) (bool, error) {
	var present []model.HostInput
	for _, a := range projects.MembersOf(v, t.Name) {
		present = append(present, hosts.InputsOf(v, a.ID)...)
	}
	if slices.ContainsFunc(present, isUnpinned) {
		return false, nil
	}
	pins := t.describes(func(m *member) bool {
		return slices.ContainsFunc(m.App.Hosts, func(h model.HostInput) bool { return !isUnpinned(h) })
	})
	for _, m := range t.members {
		for _, h := range m.App.Hosts {
			owner := hosts.AppOutside(v, t.Name, normalizedKey(h))
			isFirstPinning := pins && len(present) == 0
			switch {
			case owner == "" || !isUnpinned(h):
			case h.LacksConsent() && !isFirstPinning: // it is withheld anyway, so it conflicts with nothing
			case pins:
				return true, nil
			default:
				return false, m.qualify(model.Errorf(model.Conflict, "the app %s has the domain %s: give %s another "+
					"domain in place of those in the file, with muster up -p %[3]s --host %s=DOMAIN",
					owner, normalizedKey(h), t.Name, m.App.Name))
			}
		}
	}
	return false, nil
}

// hostReplacement rewrites the hosts of the apps of a target.
type hostReplacement struct {
	*Target
	apps    []*member                     // with the skipped ones
	inFile  map[*member][]model.HostInput // with normalized names
	earlier model.Map                     // see AppliedProject.ReplacedHosts
}

// keepOrMovePinned returns the pinned hosts from earlier requests that stay with their apps, and that the request
// doesn't name. If the file has moved the original of a pinned host, as to a login proxy, the pinned host follows it.
func (r hostReplacement) keepOrMovePinned(v View) (kept map[*member][]model.HostInput, _ error) {
	remembered, err := ReadRemembered(v, r.Name)
	if err != nil {
		return nil, err
	}
	stored := map[string][]model.HostInput{} // by app
	for name, app := range remembered {
		stored[name] = app.Hosts
	}
	for _, a := range projects.MembersOf(v, r.Name) {
		if a.Desired != model.WantTerminated {
			stored[a.Name] = slices.DeleteFunc(hosts.InputsOf(v, a.ID), isUnpinned)
		}
	}
	kept = map[*member][]model.HostInput{}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		from := r.findApp(func(m *member) bool { return m.App.Name == name })
		for _, h := range stored[name] {
			to := r.findApp(func(m *member) bool { return indexOfHost(r.inFile[m], r.earlier[h.Host]) >= 0 })
			switch {
			case r.isGiven(h.Host), r.isRemoved(h.Host):
			case to == nil, to == from:
				kept[from] = append(kept[from], h)
			default:
				r.movePinned(h.Host, from, to)
			}
		}
	}
	return kept, nil
}

// movePinned does what --host and --remove-host would. from is nil if the file no longer has that app.
func (r hostReplacement) movePinned(key string, from, to *member) {
	to.App.Hosts = append(to.App.Hosts, model.HostInput{Host: key, Pinned: new(true)})
	if to.Skip {
		return
	}
	r.movedHosts = append(r.movedHosts, key)
	if from != nil {
		from.App.RemoveHosts = append(slices.Clip(from.App.RemoveHosts), key)
	}
}

// copySettingsAndPaths gives each pinned host the settings and the paths of its original, and records the originals.
func (r hostReplacement) copySettingsAndPaths(kept map[*member][]model.HostInput) {
	r.replacedHosts = model.Map{}
	for _, m := range r.apps {
		for _, h := range slices.Concat(m.App.Hosts, kept[m]) {
			original, found := r.findOriginal(m, h)
			if !found && !r.isGiven(h.Host) { // a request such as that of compose run may omit the hosts of a service
				original.Host = r.earlier[h.Host]
			}
			r.replacedHosts[h.Host] = original.Host
			if found {
				m.takeSettings(h.Host, original)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(r.replacedHosts)) {
		if original := r.replacedHosts[key]; original != "" {
			r.copyPathsBelow(key, original)
		}
	}
}

// warnOfUnserved names the domains of the file that the project doesn't serve. After the first time, it names only
// those that no other project serves either.
func (r hostReplacement) warnOfUnserved(v View) {
	var keys []string
	for _, m := range r.members {
		for _, h := range r.inFile[m] {
			isExpected := len(r.earlier) > 0 && hosts.AppOutside(v, r.Name, h.Host) != ""
			if !isExpected && !r.isGiven(h.Host) {
				keys = append(keys, h.Host)
			}
		}
	}
	if len(keys) == 0 {
		return
	}
	r.warnings = append(r.warnings, model.Warning{
		Code: model.WarnHostReplaced,
		Message: fmt.Sprintf("%s serves the domains from --host in place of those in the file, so it does not serve %s",
			r.Name, base.JoinFirst(keys, ", ")),
	})
}

// separateFileHosts leaves an app the hosts that the request pins.
func (r hostReplacement) separateFileHosts(m *member) {
	var pinned []model.HostInput
	for _, h := range m.App.Hosts {
		h.Host = cmp.Or(normalizedKey(h), h.Host) // hosts.Prepare refuses an invalid name
		if isUnpinned(h) {
			r.inFile[m] = append(r.inFile[m], h)
		} else {
			pinned = append(pinned, h)
		}
	}
	m.App.Hosts = pinned
}

// findApp returns the first app that meets a condition, or nil.
func (r hostReplacement) findApp(is func(*member) bool) *member {
	if k := slices.IndexFunc(r.apps, is); k >= 0 {
		return r.apps[k]
	}
	return nil
}

func (r hostReplacement) isGiven(key string) bool {
	return r.describes(func(m *member) bool { return indexOfHost(m.App.Hosts, key) >= 0 })
}

func (r hostReplacement) isRemoved(key string) bool {
	isIt := func(text string) bool { return normalizedKey(model.HostInput{Host: text}) == key }
	return r.describes(func(m *member) bool { return slices.ContainsFunc(m.App.RemoveHosts, isIt) })
}

// findOriginal returns the host in the file that a pinned host of an app replaces. Among the hosts of that app, it
// prefers the same name, then the earlier original, the same path, the same port, and the first one. A redirect
// replaces nothing.
func (r hostReplacement) findOriginal(m *member, pinned model.HostInput) (_ model.HostInput, found bool) {
	candidates := slices.DeleteFunc(slices.Clone(r.inFile[m]), isRedirect)
	if len(candidates) == 0 || isRedirect(pinned) {
		return model.HostInput{}, false
	}
	port := base.ValueOrZero(pinned.Port)
	for _, isPreferred := range []func(model.HostInput) bool{
		func(h model.HostInput) bool { return h.Host == pinned.Host },
		func(h model.HostInput) bool { return h.Host == r.earlier[pinned.Host] },
		func(h model.HostInput) bool { return pathOf(h.Host) == pathOf(pinned.Host) },
		func(h model.HostInput) bool { return base.ValueOrZero(h.Port) == port },
		func(h model.HostInput) bool { return h.Port == nil },
	} {
		others := func(h model.HostInput) bool { return !isPreferred(h) }
		if slices.ContainsFunc(candidates, isPreferred) {
			candidates = slices.DeleteFunc(candidates, others)
		}
	}
	return candidates[0], true
}

// pathOf returns the path of NAME[/PATH], with its slash.
func pathOf(key string) string {
	name, _, _ := strings.Cut(key, "/")
	return key[len(name):]
}

// takeSettings gives a pinned host the settings of its original, as if the file had the pinned name.
func (m *member) takeSettings(key string, original model.HostInput) {
	if pathOf(original.Host) != pathOf(key) {
		original.StripPath = nil
	}
	original.Host = key
	k := indexOfHost(m.App.Hosts, key)
	if k < 0 {
		m.App.Hosts = append(m.App.Hosts, original)
		return
	}
	given := m.App.Hosts[k].WithDefaults(original)
	if original.Untranslated != nil { // the flag names the new domain, so it confirms nothing about the labels
		given.Untranslated = original.Untranslated
	}
	if given.Waive == nil {
		given.Waive = original.Waive
	}
	m.App.Hosts[k] = given
}

// copyPathsBelow gives a pinned host the paths that the file has below its original, unless they are pinned.
func (r hostReplacement) copyPathsBelow(key, original string) {
	name := strings.TrimSuffix(key, pathOf(key))
	below := strings.TrimSuffix(original, pathOf(original)) + pathOf(key) + "/"
	for _, m := range r.apps {
		for _, h := range r.inFile[m] {
			isBelow := strings.HasPrefix(h.Host, below)
			h.Host = name + pathOf(h.Host)
			if _, isPinned := r.replacedHosts[h.Host]; isBelow && !isPinned && !r.isGiven(h.Host) {
				m.App.Hosts = append(m.App.Hosts, h)
			}
		}
	}
}
