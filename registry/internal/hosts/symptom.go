package hosts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// nodeOutage is an outage with the node that reports it.
type nodeOutage struct {
	model.HostOutageInput
	node model.NodeID
}

// Symptoms returns the hosts whose requests keep failing, sorted by name. The ingresses have damped them already.
func Symptoms(r *Area, v View) (found []state.Symptom) {
	byHost := r.feed.listOutages(v)
	for _, key := range slices.Sorted(maps.Keys(byHost)) {
		found = append(found, describeOutages(v, storedHosts.Get(v, key), byHost[key]))
	}
	return found
}

// listOutages returns the reported outages by host. It omits those of silent nodes, which could never end.
func (f *feed) listOutages(v View) map[string][]nodeOutage {
	f.mu.Lock()
	defer f.mu.Unlock()
	byHost := map[string][]nodeOutage{}
	for uid, report := range f.reports {
		for _, o := range report.Outages {
			n := v.NodeByUID(uid)
			if n != nil && n.Status == model.Healthy && needsApp(v, storedHosts.Get(v, o.Host), o.App) {
				byHost[o.Host] = append(byHost[o.Host], nodeOutage{o, n.ID})
			}
		}
	}
	return byHost
}

// needsApp reports whether a host exists, should be served, and sends requests to an app.
func needsApp(v View, h *model.Host, app model.AppID) bool {
	if h == nil || isStopped(v.App(h.AppID)) || core.IsIsolated(v, v.App(h.AppID).Project) {
		return false
	}
	if h.AppID == app || h.ForwardAuth == "" {
		return h.AppID == app
	}
	auth, _ := authApp(v, h)
	return auth != nil && auth.ID == app
}

func describeOutages(v View, h *model.Host, all []nodeOutage) state.Symptom {
	slices.SortStableFunc(all, func(a, b nodeOutage) int { return cmp.Compare(a.node, b.node) })
	worst := all[max(slices.IndexFunc(all, func(o nodeOutage) bool { return !o.Partial }), 0)]
	s := state.Symptom{
		Code:     model.HostNotServed,
		Kind:     model.KindHost,
		Name:     keyOf(h),
		App:      h.AppID,
		Severity: model.SeverityCritical,
		Summary:  fmt.Sprintf("requests to %s fail: %s", keyOf(h), describeCause(v, worst)),
		Remedies: outageRemedies(h, core.AppPath(v.App(worst.App)), routing.Cause(worst.Cause)),
	}
	if worst.Partial {
		s.Severity = model.SeverityWarning
		s.Summary = fmt.Sprintf("not all replicas serve %s: %s", keyOf(h), describeCause(v, worst))
	}
	for replica := range v.ReplicasOf(worst.App) {
		if replica.Name == worst.Replica && !replica.Gone() {
			s.Node = cmp.Or(s.Node, state.NodeOf(v.AnyInstance(replica.InstanceID)))
		}
	}
	for _, o := range all[:min(len(all), namedAtMost)] {
		s.Because = append(s.Because, fmt.Sprintf("the ingress of %s reports that %s", o.node, describeCause(v, o)))
	}
	return s
}

func describeCause(v View, o nodeOutage) string {
	app, replica := core.AppPath(v.App(o.App)), model.Printable(o.Replica, 80)
	switch routing.Cause(o.Cause) {
	case routing.NoReplica:
		return app + " has no running replica"
	case routing.NoConnection:
		return replica + " accepts no connection"
	case routing.Frozen:
		return replica + " accepts connections, but answers nothing"
	case routing.Slow:
		return replica + " no longer answers the front page in time"
	case routing.Errors:
		return replica + " answers with server errors, or in another protocol"
	case routing.BrokenPages:
		return "several pages of " + app + " that used to work get server errors"
	}
	return app + " does not serve them"
}

func outageRemedies(h *model.Host, app string, cause routing.Cause) []model.Remedy {
	log := model.Remedy{Title: "Read the log", Text: "read its log with %s", Command: "muster logs " + app}
	switch cause {
	case routing.NoReplica, routing.NoConnection:
		url := "https://" + strings.Replace(keyOf(h), "*.", "any.", 1)
		return []model.Remedy{{Title: "Trace a request", Text: "trace a request with %s", Command: "muster why " + url}}
	case routing.Frozen, routing.Slow:
		return []model.Remedy{log, {
			Title:   "Restart the app",
			Text:    "unless a backup has paused it, restart it with %s",
			Command: "muster app restart " + app,
		}}
	}
	return []model.Remedy{log}
}
