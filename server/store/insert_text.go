package store

import (
	"database/sql/driver"
	"reflect"
	"sync"

	"gorm.io/gorm"
	"gorm.io/gorm/callbacks"
	"gorm.io/gorm/clause"
)

// insertKind is the setting of a statement whose text may be reused. Its value names the statement's clauses, such as
// "upsert".
const insertKind = "muster:insert_kind"

// insertShape determines the text of an INSERT.
type insertShape struct {
	table string
	kind  any
	rows  int
}

type insertText struct {
	sql    string
	values int
}

// reuseInsertTexts wraps GORM's callback for Create, so that GORM builds the text of each shape of INSERT only once. For a
// table of 50 columns, quoting their names three times costs more than SQLite needs for the row. GORM still reads the
// values from the rows, and executes the statement.
func reuseInsertTexts(create func(*gorm.DB)) func(*gorm.DB) {
	var texts sync.Map // of insertText, by insertShape
	return func(db *gorm.DB) {
		kind, mayReuse := db.Get(insertKind)
		if !mayReuse || db.Error != nil {
			create(db)
			return
		}
		statement := db.Statement
		shape := insertShape{table: statement.Table, kind: kind, rows: statement.ReflectValue.Len()}
		if text, isKnown := texts.Load(shape); isKnown {
			fillStatement(statement, text.(insertText))
			create(db) // builds a text only if the statement has none
			return
		}
		create(db)
		built, _ := statement.Clauses["VALUES"].Expression.(clause.Values)
		if values, arePlain := plainValues(built); db.Error == nil && arePlain && len(values) == len(statement.Vars) {
			texts.Store(shape, insertText{sql: statement.SQL.String(), values: len(values)})
		}
	}
}

// fillStatement gives a statement a known text and the values of its rows, unless those don't fit the text.
func fillStatement(statement *gorm.Statement, text insertText) {
	clauses := statement.Clauses
	statement.Clauses = nil // or GORM would list the assignments of ON CONFLICT again
	values, arePlain := plainValues(callbacks.ConvertToCreateValues(statement))
	statement.Clauses = clauses
	if arePlain && len(values) == text.values {
		statement.SQL.WriteString(text.sql)
		statement.Vars = values
	}
}

// plainValues returns the values of all rows, and whether GORM writes a single placeholder for each of them.
func plainValues(rows clause.Values) (values []any, arePlain bool) {
	values = make([]any, 0, len(rows.Values)*len(rows.Columns))
	for _, row := range rows.Values {
		for _, value := range row {
			if !isPlain(value) {
				return nil, false
			}
		}
		values = append(values, row...)
	}
	return values, true
}

func isPlain(value any) bool {
	switch value.(type) {
	case clause.Expression, gorm.Valuer:
		return false
	case driver.Valuer, []byte:
		return true
	}
	kind := reflect.ValueOf(value).Kind()
	return kind != reflect.Slice && kind != reflect.Array
}
