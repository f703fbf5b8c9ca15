// Package rowtest compares the databases of servers, for tests.
package rowtest

import (
	"crypto/sha256"
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"

	_ "github.com/mattn/go-sqlite3" // the driver
)

// Open opens the database in a data directory for reading, until the end of the test.
func Open(t testing.TB, dir string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite3", "file:"+filepath.Join(dir, "muster.db")+"?mode=ro&_busy_timeout=5000")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// Tables returns the number of rows and their checksum for each table. It leaves out the parts that belong to one
// server: when it migrated, its file, and the count of its writes.
func Tables(t testing.TB, dir string) map[string]string {
	t.Helper()
	db := Open(t, dir)
	defer db.Close()
	sums := map[string]string{}
	const names = `SELECT name FROM sqlite_master
		WHERE type = 'table' AND name <> 'goose_db_version' AND name NOT LIKE 'sqlite_stat%'`
	Each(t, db, names, func(row []any) {
		name, sum, n := row[0].(string), sha256.New(), 0
		query := "SELECT * FROM " + name + " ORDER BY 1, 2"
		switch name {
		case "counter":
			query = "SELECT cluster_uid, epoch, term, revision, batch, tag, floor, floor_batch, swept FROM counter"
		case "sqlite_sequence":
			query = "SELECT * FROM sqlite_sequence WHERE name <> 'goose_db_version' ORDER BY 1"
		}
		Each(t, db, query, func(row []any) {
			n++
			_, _ = fmt.Fprintf(sum, "%#v\n", row)
		})
		sums[name] = fmt.Sprintf("%d rows, %.8x", n, sum.Sum(nil))
	})
	return sums
}

// Each calls do with each row of a query.
func Each(t testing.TB, db *sql.DB, query string, do func(row []any)) {
	t.Helper()
	rows, err := db.Query(query)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	columns, _ := rows.Columns() // it fails only after Close
	row, pointers := make([]any, len(columns)), make([]any, len(columns))
	for k := range row {
		pointers[k] = &row[k]
	}
	for rows.Next() {
		if err := rows.Scan(pointers...); err != nil {
			t.Fatal(err)
		}
		do(row)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
}
