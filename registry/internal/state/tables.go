package state

import (
	"slices"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster/model"
)

// kinds lists the kinds of objects in the state.
func kinds() []anyKind {
	return []anyKind{
		nodes(), instances(), services(), conditions(), images(), entries(), keys(), tokens(), apps(), releases(),
		volumeRecords(), volumeJobs(), objects(""),
	}
}

// anyKind is a kind whose types do not matter.
type anyKind interface {
	schema() *memdb.TableSchema
	load(*Batch, *model.State)
}

// The tables whose rows are not objects, because their changes are not in the change log.
const (
	tableMeta    table[Meta]          = "meta"
	tableRequest table[model.Request] = "request"
	tableUse     table[Allocation]    = "use"
	tableGap     table[gap]           = "gap"
)

func schema() *memdb.DBSchema {
	s := &memdb.DBSchema{Tables: map[string]*memdb.TableSchema{}}
	for _, t := range []*memdb.TableSchema{
		tableMeta.schema(primary(func(*Meta) string { return "" }, text)),
		tableRequest.schema(primary(idOfRequest, requestID.encode)),
		tableUse.schema(
			primary(func(u *Allocation) model.NodeUID { return u.uid }, text),
			index(byFree, func(u *Allocation) []byte { return u.rank }, slices.Clip), // memdb appends to it
		),
		tableGap.schema(primary(func(g *gap) uint32 { return g.from }, gapKey)),
	} {
		s.Tables[t.Name] = t
	}
	for _, k := range kinds() {
		t := k.schema()
		s.Tables[t.Name] = t
	}
	return s
}
