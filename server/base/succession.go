package base

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	successionSetting = state.Kind[Succession](model.KindSetting)
	successionKey     = "succession"
)

// Succession says which node has replaced those that a recovery of the cluster has given up.
type Succession struct {
	Former     []string     `json:"former"`     // their names and uids, also of earlier recoveries
	Node       model.NodeID `json:"node"`       // empty until it has joined
	Restoring  bool         `json:"restoring"`  // the volumes are not back yet
	Unfinished bool         `json:"unfinished"` // the recovery still waits for volumes or apps
	BeganAt    time.Time    `json:"beganAt,omitzero"`
}

// SuccessionOf returns the zero value if the cluster was never recovered.
func SuccessionOf(v View) Succession {
	if s := successionSetting.Get(v.Unrestricted(), successionKey); s != nil {
		return *s
	}
	return Succession{}
}

// Write stores the succession.
func (s Succession) Write(w *Writes, reason string) error {
	return successionSetting.Put(w, successionKey, &s, nil, reason)
}

// PinnedNode returns the node that a release names, or else its successor; nil if the cluster has neither.
func PinnedNode(v View, id string) *model.Node {
	n, s := v.LiveNode(id), SuccessionOf(v)
	if n == nil && s.Node != "" && slices.Contains(s.Former, id) {
		return v.LiveNode(string(s.Node))
	}
	return n
}
