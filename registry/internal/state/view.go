package state

import (
	"fmt"
	"iter"
	"maps"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster/model"
)

// Meta is the only row of its table. It holds the revision of a snapshot and data that belongs to no object.
type Meta struct {
	ClusterUID string
	Epoch      string
	Lineage    *Lineage
	term       int64
	Head       model.Position
	at         time.Time // time of the newest change; never decreases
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
	txn *memdb.Txn
	now *Meta // of the batch so far; nil in a snapshot, which reads it from its table
	// Scope hides objects from LiveNode, LiveNodes, Instance, Instances, InstancesOn, Service and Services.
	// The zero value hides nothing.
	Scope Scope
	read  *atomic.Int64 // counts the rows that are read; nil: they are not counted
}

func (v View) one(table, index string, args ...any) any {
	v.count()
	object, err := v.txn.First(table, index, args...)
	if err != nil {
		panic(fmt.Sprintf("state: read %s by %s: %v", table, index, err)) // a defect: table and index are constants
	}
	return object
}

func (v View) iterator(table, index string, args ...any) memdb.ResultIterator {
	it, err := v.txn.Get(table, index, args...)
	if err != nil {
		panic(fmt.Sprintf("state: list %s by %s: %v", table, index, err))
	}
	return v.counted(it)
}

// Meta returns the revision of the view and the data that belongs to no object. Callers must not change it.
func (v View) Meta() *Meta {
	if v.now != nil {
		return v.now
	}
	return tableMeta.get(v, byID)
}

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
