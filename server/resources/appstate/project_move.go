package appstate

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Moves has the newest move of each project and persistent instance, by MoveKey.
const Moves = state.Kind[Move](model.KindProjectMove)

// Move is a move of a project with what the server needs to continue it.
type Move struct {
	model.ProjectMove
	Target model.NodeUID `json:"target"`
	Copies []MoveCopy    `json:"copies"`
	Actor  string        `json:"actor,omitempty"`
	// Drained is the node whose drain has begun the move; empty for none.
	Drained model.NodeUID `json:"drained,omitempty"`
	// FullNodes has the nodes on which earlier attempts of that drain have lacked disk space.
	FullNodes []model.NodeUID `json:"fullNodes,omitempty"`
	// ReasonOutput is the part of StatusReason that a program has printed.
	ReasonOutput string `json:"reasonOutput,omitempty"`
}

// MoveCopy has the ids of the two jobs that copy the volumes of one node.
type MoveCopy struct {
	Send    string `json:"send"` // empty: there are no volumes, and the target only downloads images
	Receive string `json:"receive"`
}

// CanReturn reports whether the move is in progress, and the original volumes still count.
func (m *Move) CanReturn() bool {
	return m.Status == model.MoveCopying || m.Status == model.MoveStopping || m.Status == model.MoveCopyingRest
}

// HasVolume reports whether a volume moves.
func (m *Move) HasVolume(name string) bool {
	return slices.ContainsFunc(m.Volumes, func(o model.MovedVolume) bool { return o.Name == name })
}

// Replica returns the replica with a name if it moves, or nil.
func (m *Move) Replica(name string) *model.MovedReplica {
	if k := slices.IndexFunc(m.Replicas, func(o model.MovedReplica) bool { return o.Name == name }); k >= 0 {
		return &m.Replicas[k]
	}
	return nil
}

// MoveOf returns the move that includes a replica of an app, or nil. It may have ended.
func MoveOf(v View, a *model.App) *Move {
	m := Moves.Get(v, strings.ToLower(a.Project))
	if m == nil || !slices.ContainsFunc(m.Replicas, func(o model.MovedReplica) bool { return o.AppID == a.ID }) {
		return nil
	}
	return m
}

// MoveKey returns the key of a move in Moves.
func MoveKey(m *Move) string {
	if m.Instance != "" {
		return state.InstancePrefix + string(m.Instance)
	}
	return m.Project
}

// MoveOfInstance returns the newest move of an instance, or nil.
func MoveOfInstance(v View, id model.InstanceID) *Move {
	return Moves.Get(v, state.InstancePrefix+string(id))
}
