package store

import (
	"fmt"
	"testing"

	"gorm.io/gorm"
	"gorm.io/gorm/clause"
)

// GORM builds the text of an INSERT once for each table and number of rows. Later statements still store their own rows.
func TestInsert_IsBuiltOnce(t *testing.T) {
	s, err := Open(t.Context(), Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	builds := 0
	s.writer.ClauseBuilders["VALUES"] = func(c clause.Clause, builder clause.Builder) {
		builds++
		c.Build(builder)
	}

	for _, rows := range [][]*sequence{{{"a", 1}}, {{"b", 2}}, {{"a", 3}}, {{"c", 4}, {"b", 5}}, {{"d", 6}, {"e", 7}}} {
		if err := s.tx(t.Context(), func(tx *gorm.DB) error { return upsert(tx, rows) }); err != nil {
			t.Fatal(err)
		}
	}

	if builds != 2 {
		t.Errorf("statements of one and of two rows were built %d times, want 2", builds)
	}
	var stored []sequence
	if err := s.writer.Where("length(name) = 1").Order("name").Find(&stored).Error; err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(stored), "[{a 3} {b 5} {c 4} {d 6} {e 7}]"; got != want {
		t.Errorf("stored %s, want %s", got, want)
	}
}
