package state

import (
	"encoding/binary"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster/model"
)

// table is the name of a table in memory whose rows have the type *T.
type table[T any] string

// The indexes that several tables have. Every table has byID, which is unique and orders its rows.
const (
	byID   = "id"
	byName = "name"
	byNode = "node"
)

// get returns the first row with the key in the index, or nil.
func (t table[T]) get(v View, index string, key ...any) *T {
	row, _ := v.one(string(t), index, key...).(*T)
	return row
}

// all walks the rows with the key in the index, or without a key all rows, in the order of the index.
func (t table[T]) all(v View, index string, key ...any) iter.Seq[*T] {
	return func(yield func(*T) bool) { drain(v.iterator(string(t), index, key...), yield) }
}

// from walks the rows from the key on, in the order of the index.
func (t table[T]) from(v View, index string, key any) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		it, err := v.txn.LowerBound(string(t), index, key)
		if err != nil {
			panic(fmt.Sprintf("state: list %s from %v: %v", t, key, err))
		}
		drain(v.counted(it), yield)
	}
}

func drain[T any](it memdb.ResultIterator, yield func(*T) bool) {
	for row := it.Next(); row != nil; row = it.Next() {
		if !yield(row.(*T)) {
			return
		}
	}
}

// put inserts the row, or replaces the one with the same id.
func (t table[T]) put(b *Batch, row *T) {
	if err := b.txn.Insert(string(t), row); err != nil {
		panic(fmt.Sprintf("state: insert into %s: %v", t, err))
	}
}

func (t table[T]) delete(b *Batch, row *T) {
	if err := b.txn.Delete(string(t), row); err != nil {
		panic(fmt.Sprintf("state: delete from %s: %v", t, err))
	}
}

// schema returns the definition of the table for memdb.
func (t table[T]) schema(indexes ...*memdb.IndexSchema) *memdb.TableSchema {
	s := &memdb.TableSchema{Name: string(t), Indexes: map[string]*memdb.IndexSchema{}}
	for _, index := range indexes {
		s.Indexes[index.Name] = index
	}
	return s
}

// primary returns the index byID. Rows are ordered by their encoded key.
func primary[T, K any](key func(*T) K, encode func(K) []byte) *memdb.IndexSchema {
	return &memdb.IndexSchema{Name: byID, Unique: true, Indexer: indexer[T, K]{key, encode}}
}

// index returns an index in which several rows may have the same key. Rows whose encoded key is nil are not in it.
func index[T, K any](name string, key func(*T) K, encode func(K) []byte) *memdb.IndexSchema {
	return &memdb.IndexSchema{Name: name, AllowMissing: true, Indexer: indexer[T, K]{key, encode}}
}

// indexer implements memdb.SingleIndexer.
type indexer[T, K any] struct {
	key    func(*T) K
	encode func(K) []byte
}

func (i indexer[T, K]) FromObject(row any) (bool, []byte, error) {
	key := i.encode(i.key(row.(*T)))
	return key != nil, key, nil
}

func (i indexer[T, K]) FromArgs(args ...any) ([]byte, error) {
	key, ok := args[0].(K)
	if !ok || len(args) != 1 {
		return nil, fmt.Errorf("index: want one %T, got %v", key, args)
	}
	return i.encode(key), nil
}

// text encodes a string. The final zero byte keeps a name from matching as a prefix of another.
func text[S ~string](s S) []byte { return append([]byte(s), 0) }

// optional encodes a string like text, and leaves rows out of the index whose string is empty.
func optional[S ~string](s S) []byte {
	if s == "" {
		return nil
	}
	return text(s)
}

// SequenceNumber returns n of an id like k-n, or 0 when the id has another form.
func SequenceNumber(id string) int64 {
	_, digits, _ := strings.Cut(id, "-")
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 1 {
		return 0
	}
	return n
}

// sequenced encodes an id like k-n: such ids are ordered by number.
func sequenced[S ~string](id S) []byte {
	if n := SequenceNumber(string(id)); n > 0 {
		return append(binary.BigEndian.AppendUint64(nil, uint64(n)), id...)
	}
	return text(id)
}

// InstanceNumber encodes the id of an instance: instances are ordered by the number in their id.
func InstanceNumber(id model.InstanceID) []byte {
	n, ok := id.Number()
	if !ok {
		return text(id)
	}
	return binary.BigEndian.AppendUint64(nil, uint64(n))
}
