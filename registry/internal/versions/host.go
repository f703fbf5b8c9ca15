package versions

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/projects"
)

// hasHost reports whether an app has a host after an input has replaced its settings. before is nil for a new app.
func hasHost(v View, in *model.DeployAppInput, before *model.App) bool {
	stays := func(h *model.Host) bool { return h.Pinned && !slices.Contains(in.RemoveHosts, h.Name+h.Path) }
	return len(in.Hosts) > 0 || before != nil && slices.ContainsFunc(hosts.Of(v, before.ID), stays)
}

func (t *target) prepareHosts(v View) error {
	var inputs []*model.DeployAppInput
	for _, m := range t.members {
		if err := hosts.Prepare(v, &m.App); err != nil {
			return m.qualify(err)
		}
		inputs = append(inputs, &m.App)
	}
	return hosts.Prepare(v, inputs...) // lets a host pass from one app to another
}

// encodeHosts returns the hosts of a version's apps. They stay out of the change log, because of their logins.
func encodeHosts(v View, version *model.ProjectVersion) []byte {
	byApp := map[string][]model.HostInput{}
	for _, a := range version.Apps {
		byApp[a.Name] = hosts.InputsOf(v, a.AppID)
	}
	text, _ := json.Marshal(byApp) // cannot fail for inputs
	return text
}

// restoreHosts gives the members of a rollback the hosts of its version. Pinned hosts of existing apps stay as they
// are, and no host loses its present logins or allowed networks.
func (t *target) restoreHosts(v View, version *model.ProjectVersion, encoded []byte) error {
	var former map[string][]model.HostInput
	if err := json.Unmarshal(encoded, &former); err != nil {
		return fmt.Errorf("read the hosts of version %d: %w", version.Number, err)
	}
	present, stays := map[string]model.HostInput{}, map[string]bool{}
	for _, a := range projects.MembersOf(v, t.Name) {
		m := t.member(a.Name)
		for _, h := range hosts.InputsOf(v, a.ID) {
			present[h.Host] = h
			stays[h.Host] = m != nil && *h.Pinned
			had := slices.ContainsFunc(former[a.Name], func(old model.HostInput) bool { return old.Host == h.Host })
			if m != nil && !had && !*h.Pinned {
				m.App.RemoveHosts = append(m.App.RemoveHosts, h.Host)
			}
		}
	}
	for _, m := range t.members {
		exists := v.AppAt(model.AppPath(t.Name, m.App.Name)) != nil
		for _, h := range former[m.App.Name] {
			now, served := present[h.Host]
			if stays[h.Host] || *h.Pinned && exists && !served {
				continue
			}
			if len(now.Logins) > 0 {
				h.Logins = now.Logins
			}
			if len(now.AllowFrom) > 0 {
				h.AllowFrom = now.AllowFrom
			}
			m.App.Hosts = append(m.App.Hosts, h)
		}
	}
	return t.prepareHosts(v)
}
