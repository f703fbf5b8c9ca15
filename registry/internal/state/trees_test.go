package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// Random changes, also during walks and in drafts that are discarded, leave every version equal to its model.
func TestTables_VersionsAndWalksAreIsolated(t *testing.T) {
	type rows = map[string]*model.Entry
	dice, names := rand.New(rand.NewPCG(1, 2)), []string{"a", "ab", "b"}
	named := func(all rows, name string) (list []*model.Entry) {
		for _, key := range slices.Sorted(maps.Keys(all)) {
			if name == "" || all[key].Service == name {
				list = append(list, all[key])
			}
		}
		return list
	}
	head := newTables(schemas(), &Meta{})
	versions := map[*tables]rows{head: {}}
	for range 60 {
		b, now := &Batch{View: View{tables: head.draft()}}, maps.Clone(versions[head])
		change := func() {
			e := &model.Entry{Key: fmt.Sprint(dice.IntN(600))}
			e.Service = names[dice.IntN(len(names))]
			if now[e.Key] != nil && dice.IntN(2) == 0 {
				tableEntry.delete(b, e)
				delete(now, e.Key)
			} else {
				tableEntry.put(b, e)
				now[e.Key] = e
			}
		}
		for range 20 {
			change()
		}
		want, got := named(now, "a"), []*model.Entry(nil)
		for e := range b.View.EntriesNamed("a") {
			got = append(got, e)
			change()
		}
		if !slices.Equal(got, want) {
			t.Fatal("a walk saw the changes made during it")
		}
		if dice.IntN(4) > 0 {
			head = b.View.tables.freeze()
			versions[head] = now
		}
	}
	for version, want := range versions {
		v := View{tables: version}
		if !slices.Equal(slices.Collect(v.Entries()), named(want, "")) || v.Entry("1") != want["1"] {
			t.Fatal("a version has other rows than it had")
		}
		for _, name := range names {
			if !slices.Equal(slices.Collect(v.EntriesNamed(name)), named(want, name)) {
				t.Fatalf("the index has other rows for %s than the table", name)
			}
		}
	}
}
