package state

import "github.com/muster-cloud/muster/model"

// Walk returns the objects of a snapshot one by one, as changes, and false after the last. A caller may stop at any
// time: a Walk holds no resources.
type Walk func() (*model.Change, bool)

// walk walks the objects that keep selects, in the order of an index.
func (k kind[K, T]) walk(v View, index string, keep func(*T) bool) Walk {
	it, at := v.tables.stable(k.table.index(v, index)).Iter(), v.Meta().at
	return func() (*model.Change, bool) {
		for it.Next() {
			v.count()
			if object := it.Value().(*T); keep(object) {
				status, reason := k.status(object)
				c := &model.Change{
					Revision: *k.revision(object), At: at, Kind: k.log, ObjectID: k.idOf(object),
					Reason: reason, PreviousStatus: status, Status: status,
				}
				*k.logged(c) = object
				return c, true
			}
		}
		return nil, false
	}
}
