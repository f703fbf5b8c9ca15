package hosts

import (
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// formerHosts outlive their project, so that a later deployment opens none of them unasked. The sealed part has the
// inputs of the dropped ones by key, with the hashes of their passwords.
const formerHosts = state.Kind[formerHostList](model.KindSetting)

type formerHostList struct {
	Hosts []*model.Host `json:"hosts"`
}

func formerKey(project string) string { return "former-hosts/" + strings.ToLower(project) }

func formerHostsOf(v View, project string) []*model.Host {
	return base.ValueOrZero(formerHosts.Get(v.Unrestricted(), formerKey(project))).Hosts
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

// addFormerOfAnyProject adds the hosts that any project has had under the names in some keys, if the routes know nothing
// of those names. An app that moves to another project, as when its directory is renamed, still has the same pages.
func (r Routes) addFormerOfAnyProject(v View, keys []string, remembered Remembered) {
	isUnknown := map[string]bool{}
	for _, key := range keys {
		if name, _, _ := strings.Cut(key, "/"); len(r.site(name)) == 0 {
			isUnknown[name] = true
		}
	}
	if len(isUnknown) == 0 {
		return
	}
	for _, list := range formerHosts.Under(v, formerKey("")) {
		for _, h := range list.Hosts {
			if isUnknown[h.Name] {
				r.put(h)
			}
		}
	}
	if remembered == nil {
		return
	}
	for project := range base.Projects.From(v, "") {
		apps := remembered(v, project)
		for _, app := range slices.Sorted(maps.Keys(apps)) {
			for _, h := range apps[app] {
				if name, _, _ := strings.Cut(h.Host, "/"); isUnknown[name] {
					r.AddFormer(v, app, h)
				}
			}
		}
	}
}

// RecordFormer stores the former hosts of a project that it does not serve in live, if one of them was restricted.
// Without live, it forgets their passwords.
func (r Routes) RecordFormer(v View, w *Writes, project string, live Routes) error {
	var ended []*model.Host
	for _, site := range r {
		for _, h := range site {
			if h.AppID == "" && isOfProject(h, project) && !isOfProject(live.find(keyOf(h)), project) {
				ended = append(ended, asFormer(h))
			}
		}
	}
	if !slices.ContainsFunc(ended, isRestricted) {
		ended = nil
	}
	inputs := map[string]model.HostInput{}
	if live != nil {
		inputs = droppedInputs(v, project)
	}
	return storeFormer(v, w, project, ended, inputs)
}

func asFormer(h *model.Host) *model.Host {
	return &model.Host{
		Name:        h.Name,
		Path:        h.Path,
		AppName:     h.AppName,
		Port:        h.Port,
		StripPath:   h.StripPath,
		Users:       h.Users,
		AllowFrom:   h.AllowFrom,
		ForwardAuth: h.ForwardAuth,
		Withheld:    h.Withheld,
	}
}

// storeFormer replaces the former hosts of a project, and keeps the inputs that belong to them.
func storeFormer(v View, w *Writes, project string, ended []*model.Host, inputs map[string]model.HostInput) error {
	slices.SortFunc(ended, func(a, b *model.Host) int { return strings.Compare(keyOf(a), keyOf(b)) })
	kept := map[string]model.HostInput{}
	for _, h := range ended {
		if in, found := inputs[keyOf(h)]; found {
			kept[keyOf(h)] = in
		}
	}
	if reflect.DeepEqual(ended, formerHostsOf(v, project)) && reflect.DeepEqual(kept, droppedInputs(v, project)) {
		return nil
	}
	const reason = "the previous domains of a project have changed"
	if ended == nil {
		formerHosts.Delete(v, w, formerKey(project), reason)
		return nil
	}
	return formerHosts.Put(w, formerKey(project), &formerHostList{ended}, seal(kept), reason)
}

// isDropped reports whether a host has lost its app, unless the removal of a whole Compose project remembers the host.
func isDropped(v View, h *model.Host) bool {
	if isLive(v, h) || isOfInstance(h) {
		return false
	}
	whole := v.Unrestricted()
	if a := appstate.App(whole, h.AppID); a != nil && a.Member == nil {
		return true
	}
	applied := base.ValueOrZero(base.Projects.Get(whole, strings.ToLower(projectOf(h)))).Applied
	return applied == nil || applied.Status != model.ProjectRemoving && applied.Status != model.ProjectRemoved
}

// droppedInputs returns the settings of the dropped hosts of a project, by key.
func droppedInputs(v View, project string) map[string]model.HostInput {
	all := map[string]model.HostInput{}
	maps.Copy(all, unseal[map[string]model.HostInput](formerHosts.Row(v.Unrestricted(), formerKey(project))))
	return all
}

// rememberDropped is for a mutation that deletes a host with its app. If the host is added again, it inherits its
// restrictions.
func rememberDropped(v View, w *Writes, h *model.Host) {
	input := inputOf(v, h)
	w.Then(func(v View, w *Writes) error { return recordDeleted(v, w, unshielded(h), &input) })
}

// rememberRemoved is for a mutation that takes a host from an app which stays. The passwords are forgotten, but adding
// the host again without its restrictions is a risk.
func rememberRemoved(w *Writes, h *model.Host) {
	w.Then(func(v View, w *Writes) error { return recordDeleted(v, w, unshielded(h), nil) })
}

// maxFormerOfProject limits the former hosts that single deletions add to a project.
const maxFormerOfProject = 500

// recordDeleted stores the restrictions of a deleted host for the day on which it is added again, or forgets earlier
// ones if the host has none. A path that a wider host serves now has been opened already. input may be nil.
func recordDeleted(v View, w *Writes, h *model.Host, input *model.HostInput) error {
	key, project := keyOf(h), projectOf(h)
	ended := slices.DeleteFunc(slices.Clone(formerHostsOf(v, project)), func(old *model.Host) bool {
		return keyOf(old) == key
	})
	inputs := droppedInputs(v, project)
	delete(inputs, key)
	if isRestricted(h) && !isOfProject(RoutesOf(v, []string{key}).find(key), project) {
		ended = append(ended[max(0, len(ended)+1-maxFormerOfProject):], asFormer(h))
		if input != nil {
			inputs[key] = *input
		}
	}
	if len(ended) == 0 {
		ended = nil
	}
	return storeFormer(v, w, project, ended, inputs)
}

// The restricted hosts that instances have lost are stored like the former hosts of a project, without passwords.
const (
	instancesProject     = state.InstancePrefix // no project can have this name
	maxFormerOfInstances = 500
)

// recordFormerOfInstance remembers whether a deleted host was restricted, so that its next owner does not open it unasked.
func recordFormerOfInstance(w *Writes, h *model.Host) {
	w.Then(func(v View, w *Writes) error {
		known := formerHostsOf(v, instancesProject)
		ended := slices.DeleteFunc(slices.Clone(known), func(old *model.Host) bool { return keyOf(old) == keyOf(h) })
		if isRestricted(h) {
			former := asFormer(h)
			former.AppID = h.AppID
			ended = append(ended, former)
		} else if len(ended) == len(known) {
			return nil
		}
		list := &formerHostList{ended[max(0, len(ended)-maxFormerOfInstances):]}
		return formerHosts.Put(w, formerKey(instancesProject), list, nil, "an instance has lost a domain")
	})
}

// AddFormerOfInstances adds the hosts that instances have had under the names in some keys, unless these are served.
func (r Routes) AddFormerOfInstances(v View, keys []string) {
	names := map[string]bool{}
	for _, key := range keys {
		name, _, _ := strings.Cut(key, "/")
		names[name] = true
	}
	ended := slices.Clone(formerHostsOf(v, instancesProject))
	ended = slices.AppendSeq(ended, state.Where(storedNamed(v, names), isOfInstance)) // their deletion may be pending
	isIrrelevant := func(h *model.Host) bool { return !names[h.Name] || r.find(keyOf(h)) != nil }
	for _, h := range slices.DeleteFunc(ended, isIrrelevant) {
		r.put(h)
	}
}
