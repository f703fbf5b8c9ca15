package state

import (
	"iter"
	"maps"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
)

// Meta holds the revision of a snapshot and data that belongs to no object.
type Meta struct {
	ClusterUID string
	Epoch      string
	Lineage    *Lineage
	term       int64
	Head       model.Position
	at         time.Time // time of the newest change; never decreases
	loadedAt   time.Time // the value of at when the state was loaded
	Sequences  map[string]int64
	Peers      uint64 // sum of peerSum over the live nodes
}

func (m *Meta) clone() *Meta {
	c := *m
	c.Sequences = maps.Clone(m.Sequences)
	return &c
}

// View reads one consistent state: a snapshot or, inside a mutation, the batch so far. A mutation must not retain its
// view; a snapshot may be retained.
type View struct {
	tables *tables
	// Scope hides objects from LiveNode, LiveNodes, Instance, Instances, InstancesOn, Service and Services.
	// The zero value hides nothing.
	Scope Scope
	read  *atomic.Int64 // counts the rows that are read; nil: they are not counted
}

// Unrestricted returns the same state without the caller's scope. A rule reads through it when the answer must not depend
// on who asks: a port is taken even if the caller cannot see the service that has it.
func (v View) Unrestricted() View {
	v.Scope = Everything
	return v
}

func (v View) count() {
	if v.read != nil {
		v.read.Add(1)
	}
}

// Meta returns the revision of the view and the data that belongs to no object. Callers must not change it.
func (v View) Meta() *Meta { return v.tables.meta }

// Head returns the revision of the view.
func (v View) Head() model.Position { return v.Meta().Head }

// Where returns the elements that keep selects.
func Where[T any](all iter.Seq[T], keep func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		for object := range all {
			if keep(object) && !yield(object) {
				return
			}
		}
	}
}
