package state

import (
	"iter"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster"
)

const tableKey table[muster.AccessKey] = "key"

// keys describes access keys. Their changes have no hash, and no query or subscription returns them.
func keys() kind[muster.KeyID, muster.AccessKey] {
	return kind[muster.KeyID, muster.AccessKey]{
		table: tableKey, log: muster.KindKey,
		key:      func(k *muster.AccessKey) muster.KeyID { return k.ID },
		encode:   sequenced[muster.KeyID],
		revision: func(k *muster.AccessKey) *int64 { return &k.Revision },

		loaded: func(s *muster.State) []*muster.AccessKey { return s.Keys },
		saved:  func(b *muster.Batch) (*[]*muster.AccessKey, *[]muster.KeyID) { return &b.Keys, &b.DeletedKeys },
		logged: func(c *muster.Change) **muster.AccessKey { return &c.Key },

		indexes: func() []*memdb.IndexSchema {
			return []*memdb.IndexSchema{
				index(byNode, func(k *muster.AccessKey) muster.NodeUID { return k.NodeUID }, optional),
				index(byName, keyName, optional),
			}
		},
		sequence:     muster.KeySequence,
		stampDeleted: true,
	}
}

// Key writes an access key. The caller passes a copy and does not change it afterwards.
func (w *Writes) Key(k *muster.AccessKey, reason string) { w.add(keys().write(k, reason)) }

// ForgetKey deletes an access key.
func (w *Writes) ForgetKey(k *muster.AccessKey, reason string) { w.add(keys().remove(k, reason)) }

// Key returns the access key, or nil.
func (v View) Key(id muster.KeyID) *muster.AccessKey { return tableKey.get(v, byID, id) }

// Keys walks the access keys in order of their number.
func (v View) Keys() iter.Seq[*muster.AccessKey] { return tableKey.all(v, byID) }

// KeysFrom walks the keys from an id on. An empty id means all keys.
func (v View) KeysFrom(id muster.KeyID) iter.Seq[*muster.AccessKey] {
	if id == "" {
		return v.Keys()
	}
	return tableKey.from(v, byID, id)
}

// KeysOf walks the keys that were issued to a node.
func (v View) KeysOf(uid muster.NodeUID) iter.Seq[*muster.AccessKey] {
	return tableKey.all(v, byNode, uid)
}
