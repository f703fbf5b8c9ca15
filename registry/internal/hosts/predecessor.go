package hosts

import (
	"slices"

	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/claims"
)

// routeToPredecessor leads a host to the app that had it before, while its new app waits for the backup of their
// project. The restrictions must be the same, because those of the new app may be too weak for the former one.
func routeToPredecessor(v View, route *routing.Route, h *model.Host, a *model.App) {
	if !a.RollsOut() || isStopped(a) {
		return
	}
	name, former := hostBeforeBackup(v, a.Project, keyOf(h))
	old := v.AppAt(model.AppPath(a.Project, name))
	if old == nil || old.ID == a.ID || old.CurrentRelease == 0 || old.Replicas == 0 ||
		IsWithheld(former) || valueOr(former.RedirectTo, "") != "" || !hasSameRestrictions(former, inputOf(v, h)) {
		return
	}
	route.App = string(old.ID)
	route.Port = valueOr(former.Port, 0)
	route.Protocol = routingProtocol(valueOr(former.Protocol, model.HostHTTP))
	route.StripPath = valueOr(former.StripPath, false)
	route.Targets = nil
}

// hostBeforeBackup looks a host up in the project's previous version, while an update waits for its backup. app is
// empty if no update waits or the host is new.
func hostBeforeBackup(v View, project, key string) (app string, _ model.HostInput) {
	var byApp map[string][]model.HostInput
	if point := claims.PendingUndoPoint(v, project); point != nil {
		byApp = hostsOfVersion(v, project, point.Before-1)
	}
	for name, inputs := range byApp {
		if k := slices.IndexFunc(inputs, func(in model.HostInput) bool { return in.Host == key }); k >= 0 {
			return name, inputs[k]
		}
	}
	return "", model.HostInput{}
}

func hasSameRestrictions(a, b model.HostInput) bool {
	return slices.Equal(a.Logins, b.Logins) && slices.Equal(a.AllowFrom, b.AllowFrom) &&
		valueOr(a.ForwardAuth, "") == valueOr(b.ForwardAuth, "") && slices.Equal(a.AuthHeaders, b.AuthHeaders)
}
