package hosts

import (
	"slices"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// Change has the domains and the forwarded ports before and after a mutation.
type Change struct {
	Before, After Routes
	Sites         []Site                  // the changed apps or instances, unless they are removed
	Inputs        []*model.DeployAppInput // a restriction that these end expressly is no opening
	// Either the domains of a Project are set, or those of one Owner: an app as [PROJECT/]NAME, or an instance by its
	// id. With neither, the review leaves out public paths, because only an input can say that these are intended.
	Project, Owner string
	// BeforeNeverRan reports that the change takes back a version that has never run, so none of its addresses is new.
	BeforeNeverRan bool
}

// Exposure is what a change opens, and what bypasses a restriction after it.
type Exposure struct {
	Openings []Opening

	ofProject   bool
	newPorts    []model.Warning
	publicPaths []model.Warning
	bypasses    []bypass
}

// Review compares who reaches which pages before and after a change. Every mutation and plan that changes a domain or
// a forwarded port calls it, and decides only whether an opening is refused.
func Review(v View, c Change) Exposure {
	e := Exposure{Openings: openedPaths(c.Before, c.After, c.Inputs), ofProject: c.Project != ""}
	if !c.BeforeNeverRan {
		e.Openings = append(e.Openings, openedAddresses(v, c.Before, c.After, c.Inputs)...)
	}
	if c.Project != "" || c.Owner != "" {
		e.publicPaths = c.warnOfPublicPaths(e.Openings)
	}
	hostsByOwner := map[model.AppID][]*model.Host{}
	for _, h := range c.After.servingHosts() {
		hostsByOwner[h.AppID] = append(hostsByOwner[h.AppID], h)
	}
	for _, site := range c.Sites {
		e.newPorts = append(e.newPorts, site.warnOfNewPorts(v)...)
		e.bypasses = append(e.bypasses, site.findBypasses(v, c.After, hostsByOwner[site.owner.id])...)
	}
	return e
}

// Warnings describes all findings.
func (e Exposure) Warnings() []model.Warning {
	all := slices.Clone(e.newPorts)
	for _, o := range e.Openings {
		all = append(all, o.Warning(e.ofProject))
	}
	for _, b := range e.bypasses {
		all = append(all, model.Warning{Code: routing.WarnBypassed, Message: b.message, Avoid: b.fix})
	}
	return append(all, e.publicPaths...)
}

// ReviewDeployment reviews the change of one app or instance. Apply must have accepted the input.
func ReviewDeployment(v View, site Site, in *model.DeployAppInput) Exposure {
	o := site.owner
	keys := append(KeysOf(in.Hosts), keysOfOwner(v, o.id)...)
	c := Change{
		Before: RoutesOf(v, keys),
		After:  RoutesOf(v, keys),
		Sites:  []Site{site},
		Inputs: []*model.DeployAppInput{in},
	}
	c.Before.AddFormerOfInstances(v, keys)
	if len(in.Hosts) > 0 || in.Replace {
		c.Owner = o.argument()
	}
	own := map[string]*model.Host{}
	for _, h := range Of(v, o.id) {
		own[keyOf(h)] = h
		if removes(in, h) {
			delete(c.After[h.Name], h.Path)
		}
	}
	for _, given := range in.Hosts {
		h, _ := mergeHost(v, own[given.Host], given, in.Replace)
		h.AppID, h.AppName = o.id, o.name
		_ = applyWaiver(own[given.Host], h, given, in.Replace) // Apply has returned its error
		c.After.put(h)
	}
	return Review(v, c)
}

// ReviewRollback reviews the return of one app to an earlier release, which also restores the ports of its hosts.
func ReviewRollback(v View, a *model.App, present, earlier *model.Release) Exposure {
	keys := keysOfOwner(v, a.ID)
	after := RoutesOf(v, keys)
	for _, h := range after.servingHosts() {
		if h.AppID == a.ID {
			restored := new(*h)
			restored.Port = targetOf(h, earlier.Number).Port
			after.put(restored)
		}
	}
	return Review(v, Change{Before: RoutesOf(v, keys), After: after, Sites: []Site{AppSite(a, present, earlier)}})
}

func keysOfOwner(v View, id model.AppID) (keys []string) {
	for _, h := range Of(v, id) {
		keys = append(keys, keyOf(h))
	}
	return keys
}
