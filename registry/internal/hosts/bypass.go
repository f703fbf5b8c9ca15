package hosts

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Bypasses returns the new public hosts that lead to pages which their owner has served only with a restriction. It
// omits those whose inputs expressly have none.
func Bypasses(v View, before, after Routes, inputs ...*model.DeployAppInput) (all []Opening) {
	given, formerByOwner := givenHosts(inputs), map[string][]*model.Host{}
	for _, h := range before.servingHosts() {
		formerByOwner[ownerArgument(h)] = append(formerByOwner[ownerArgument(h)], h)
	}
	for _, now := range after.servingHosts() {
		key := keyOf(now)
		if isRestricted(now) || before.leadsTo(key, ownerArgument(now)) {
			continue
		}
		former := slices.DeleteFunc(slices.Clone(formerByOwner[ownerArgument(now)]),
			func(h *model.Host) bool { return portInApp(v, h) != portInApp(v, now) })
		for _, old := range former {
			page := max(pathInApp(old), pathInApp(now)) // the longer one, if they overlap
			wasPublicAt := func(h *model.Host) bool { return !isRestricted(h) && before.reaches(h, page) }
			if !before.reaches(old, page) || !after.reaches(now, page) || slices.ContainsFunc(former, wasPublicAt) {
				continue
			}
			lost := lostRestrictions(old, now, given[key])
			if names, _ := DescribeRestrictions(lost); names != nil {
				all = append(all, Opening{
					Key:      requestFor(now, page),
					before:   old,
					after:    now,
					lost:     lost,
					isBypass: true,
				})
			}
		}
	}
	return all
}

// servingHosts returns the hosts that pass requests to an app, sorted.
func (r Routes) servingHosts() (all []*model.Host) {
	for _, site := range r {
		all = slices.AppendSeq(all, maps.Values(site))
	}
	slices.SortFunc(all, func(a, b *model.Host) int { return strings.Compare(keyOf(a), keyOf(b)) })
	return slices.DeleteFunc(all, func(h *model.Host) bool { return h.RedirectTo != "" || len(h.Withheld) > 0 })
}

// leadsTo reports whether the requests for NAME[/PATH] are meant for an owner.
func (r Routes) leadsTo(key, owner string) bool {
	h := r.find(key)
	return h != nil && ownerArgument(h) == owner && h.RedirectTo == ""
}

// reaches reports whether visitors get a path of an app through one of its hosts.
func (r Routes) reaches(h *model.Host, page string) bool {
	return model.Within(page, pathInApp(h)) && r.find(requestFor(h, page)) == h
}

// requestFor returns the NAME[/PATH] at which a host serves a path of its app.
func requestFor(h *model.Host, page string) string {
	return keyOf(h) + strings.TrimPrefix(page, pathInApp(h))
}

func pathInApp(h *model.Host) string {
	if h.StripPath {
		return ""
	}
	return h.Path
}

func portInApp(v View, h *model.Host) int {
	a := v.AppAt(h.AppName)
	if h.Port != 0 || a == nil {
		return h.Port
	}
	return cmp.Or(v.Release(a.ID, a.TargetRelease), &model.Release{}).Spec.Port
}
