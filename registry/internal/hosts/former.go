package hosts

import (
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// formerHosts outlive their project, so that a later deployment opens none of them unasked. They have no passwords.
const formerHosts = state.Kind[formerHostList](model.KindSetting)

type formerHostList struct {
	Hosts []*model.Host `json:"hosts"`
}

func formerKey(project string) string { return "former-hosts/" + strings.ToLower(project) }

func formerHostsOf(v View, project string) []*model.Host {
	v.Scope = state.Scope{}
	if list := formerHosts.Get(v, formerKey(project)); list != nil {
		return list.Hosts
	}
	return nil
}

func isRestricted(h *model.Host) bool {
	return authenticates(h) || len(h.AllowFrom)+len(h.Withheld) > 0
}

func isOfProject(h *model.Host, project string) bool {
	return h != nil && h.AppName != "" && strings.EqualFold(path.Dir(h.AppName), path.Dir(model.AppPath(project, "app")))
}

// AddForgotten adds the hosts that RecordFormer has stored, unless others have taken their places.
func (r Routes) AddForgotten(v View, project string) {
	hidesLive := func(h *model.Host) bool {
		live := r.find(keyOf(h))
		return live != nil && (keyOf(live) == keyOf(h) || live.AppID != "" && isRestricted(live))
	}
	for _, h := range slices.DeleteFunc(slices.Clone(formerHostsOf(v, project)), hidesLive) {
		r.put(h)
	}
}

// RecordFormer stores the former hosts of a project that it does not serve in live, if one of them was restricted.
func (r Routes) RecordFormer(v View, w *Writes, project string, live Routes) error {
	var ended []*model.Host
	for _, site := range r {
		for _, h := range site {
			if h.AppID == "" && isOfProject(h, project) && !isOfProject(live.find(keyOf(h)), project) {
				ended = append(ended, &model.Host{
					Name:        h.Name,
					Path:        h.Path,
					AppName:     h.AppName,
					Users:       h.Users,
					AllowFrom:   h.AllowFrom,
					ForwardAuth: h.ForwardAuth,
					Withheld:    h.Withheld,
				})
			}
		}
	}
	if !slices.ContainsFunc(ended, isRestricted) {
		ended = nil
	}
	slices.SortFunc(ended, func(a, b *model.Host) int { return strings.Compare(keyOf(a), keyOf(b)) })
	const reason = "the former hosts of a project have changed"
	switch {
	case reflect.DeepEqual(ended, formerHostsOf(v, project)):
	case ended == nil:
		formerHosts.Delete(v, w, formerKey(project), reason)
	default:
		return formerHosts.Put(w, formerKey(project), &formerHostList{ended}, nil, reason)
	}
	return nil
}
