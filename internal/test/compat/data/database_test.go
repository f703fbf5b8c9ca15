package data_test

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	_ "github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/server/store"
)

// TestDatabase_Columns compares each column of each table before and after this version's
// migrations. Those of a start of the server differ: see moved.
func TestDatabase_Columns(t *testing.T) { since(t, first, compareColumns) }

func compareColumns(t *testing.T, r release) {
	before, after := filepath.Join(r.unpack(t), "server"), filepath.Join(r.unpack(t), "server")
	s, err := store.Open(t.Context(), store.Options{Dir: after})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	was, is := tables(t, before), tables(t, after)
	if len(was) < 12 {
		t.Fatalf("there are only %d tables", len(was))
	}
	for name, want := range was {
		isOptional := r.isSmall() || r != first && mayBeEmpty(name)
		if len(want) == 0 && !isOptional {
			t.Errorf("no %s are recorded", name)
		}
		if name == "server_starts" { // has gained this start
			is[name] = is[name][:min(len(want), len(is[name]))]
		}
		for _, d := range differ(name, any(want), any(is[name])) {
			t.Error(d)
		}
	}
}

// mayBeEmpty reports whether a table has rows only after a failure or a restore, or with several servers.
func mayBeEmpty(table string) bool {
	return table == "conditions" || table == "former_epochs" || table == "feed_layout"
}

// moved reports whether a start of the server changes a column.
func moved(table, column string) bool {
	return table == "counter" && (column == "term" || column == "tag" || column == "file" || column == "writes")
}

// tables returns the rows of each table.
func tables(t *testing.T, dir string) map[string][]any {
	t.Helper()
	db, err := sql.Open("sqlite3", "file:"+filepath.Join(dir, "muster.db")+"?mode=ro")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	all := map[string][]any{}
	for name := range strings.FieldsSeq(one(t, db, `SELECT group_concat(name, ' ') FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%' AND name NOT LIKE 'goose%'`)) {
		all[name] = rows(t, db, name)
	}
	return all
}

func one(t *testing.T, db *sql.DB, query string) (text string) {
	t.Helper()
	if err := db.QueryRowContext(t.Context(), query).Scan(&text); err != nil {
		t.Fatal(err)
	}
	return text
}

// rows returns a table's rows in the order of their keys.
func rows(t *testing.T, db *sql.DB, table string) (all []any) {
	t.Helper()
	found, err := db.QueryContext(t.Context(), "SELECT * FROM "+table+" ORDER BY 1, 2")
	if err != nil {
		t.Fatal(err)
	}
	defer found.Close()
	columns, err := found.Columns()
	if err != nil {
		t.Fatal(err)
	}
	for found.Next() {
		values, to := make([]any, len(columns)), make([]any, len(columns))
		for i := range values {
			to[i] = &values[i]
		}
		if err := found.Scan(to...); err != nil {
			t.Fatal(err)
		}
		row := map[string]any{}
		for i, column := range columns {
			if !moved(table, column) {
				row[column] = values[i]
			}
		}
		all = append(all, row)
	}
	return all
}

// TestDatabase_Records compares the records that are loaded from the database, by column.
func TestDatabase_Records(t *testing.T) { since(t, first, compareRecords) }

func compareRecords(t *testing.T, r release) {
	dir := r.unpack(t)
	s, err := store.Open(t.Context(), store.Options{Dir: filepath.Join(dir, "server")})
	if err != nil {
		t.Fatal(err)
	}
	state, err := s.Load(context.Background())
	if err := errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	loaded := map[string]any{"clusterUid": state.ClusterUID, "epoch": state.Epoch, "sequences": state.Sequences, "head": state.Head.Revision}
	v := reflect.ValueOf(*state)
	for i := range v.NumField() {
		if list := v.Field(i); list.Kind() == reflect.Slice {
			if v.Type().Field(i).Name == "Starts" { // the last is this one
				list = list.Slice(0, list.Len()-1)
			}
			loaded[v.Type().Field(i).Name] = records(list)
		}
	}
	r.compare(t, dir, "records", loaded)
}

// records returns a list of pointers to records as their columns.
func records(list reflect.Value) []any {
	all := make([]any, list.Len())
	for i := range all {
		record, columns := list.Index(i).Elem(), map[string]any{}
		for _, field := range reflect.VisibleFields(record.Type()) { // also those of embedded structs
			for part := range strings.SplitSeq(field.Tag.Get("gorm"), ";") {
				if column, named := strings.CutPrefix(part, "column:"); named {
					columns[column] = record.FieldByIndex(field.Index).Interface()
				}
			}
		}
		all[i] = columns
	}
	return all
}
