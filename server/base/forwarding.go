package base

import (
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	forwardingSetting = state.Kind[ForwardingSetting](model.KindSetting)
	forwardingKey     = "forwarding"
)

// ForwardingSetting is the stored form of model.Forwarding.
type ForwardingSetting struct {
	model.Forwarding
	// IsModeInherited reports that the mode is the ALL of an upgraded cluster, which no ADMIN has confirmed.
	IsModeInherited bool `json:"isModeInherited,omitempty"`
	// IsModeChosen reports that an ADMIN has set the mode. A stored OPEN without this mark may be the default with which
	// an earlier version began the cluster.
	IsModeChosen bool `json:"isModeChosen,omitempty"`
}

// StoredForwarding returns the setting, whatever the scope of the view. It is nil in an upgraded cluster, and in a new
// one until its first machine joins.
func StoredForwarding(v View) *ForwardingSetting {
	return forwardingSetting.Get(v.Unrestricted(), forwardingKey)
}

// InheritsForwarding reports whether nodes forward everything although no ADMIN has chosen that.
func InheritsForwarding(v View) bool {
	if stored := StoredForwarding(v); stored != nil {
		return stored.IsModeInherited
	}
	return !AwaitsForwarding(v)
}

// ForwardingOf returns the setting that nodes apply.
func ForwardingOf(v View) model.Forwarding {
	if f := StoredForwarding(v); f != nil {
		return f.Forwarding
	}
	return model.Forwarding{Mode: model.ForwardAll, Routers: []string{}}
}

// WriteForwarding stores the setting.
func WriteForwarding(w *state.Writes, f *ForwardingSetting) error {
	return forwardingSetting.Put(w, forwardingKey, f, nil, "the forwarding mode is "+string(f.Mode))
}

// AwaitsForwarding reports whether the cluster is new: it has neither the setting nor a machine.
func AwaitsForwarding(v View) bool {
	whole := v.Unrestricted()
	for n := range whole.Nodes() {
		if !IsSimulated(n) {
			return false
		}
	}
	return StoredForwarding(whole) == nil
}

// BeginForwarding stores the default of new clusters if the node that registers is the first machine, and can apply it.
func BeginForwarding(v View, w *state.Writes, n *model.Node) error {
	if !slices.Contains(n.Features, model.FeatureForwarding) || !AwaitsForwarding(v) {
		return nil
	}
	forwarding := model.Forwarding{Mode: model.ForwardPublished, Routers: []string{}}
	return WriteForwarding(w, &ForwardingSetting{Forwarding: forwarding})
}

// RefusesOutsiders reports whether machines outside the cluster need permission for a closed or an open project.
func RefusesOutsiders(v View, closed bool) bool {
	mode := ForwardingOf(v).Mode
	return mode == model.ForwardPublished || mode == model.ForwardOpen && closed
}
