package output

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/muster-cloud/muster/model"
)

const (
	// tableGap is the space between two columns.
	tableGap = 3
	// leastColumn is the minimum width of a shortened column, in characters.
	leastColumn = 10
)

// Table aligns rows in columns below a header. On a terminal that is too narrow, it shortens the widest columns, except
// those in Whole, which users copy.
type Table struct {
	Paint func(cell string) string // colours a cell below the header; nil: no colour
	Whole []int                    // columns that are never shortened

	least map[int]int // minimum width of columns, for rows that follow

	rows   [][]string                // rows to print
	judged map[[2]int]model.Severity // by row and column
	headed bool                      // the header is printed
	widths []int
	titles []int // widths of the header's cells
}

// AddRow adds a row. The first one is the header. An empty cell is shown as a hyphen.
func (t *Table) AddRow(cells ...string) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = OneLine(cell)
		if row[i] == "" {
			row[i] = "-"
		}
	}
	t.rows = append(t.rows, row)
}

// ShowSeverity colours cells of the last row by the server's severity, and not by their words.
func (t *Table) ShowSeverity(severity model.Severity, columns ...int) {
	if t.judged == nil {
		t.judged = map[[2]int]model.Severity{}
	}
	for _, column := range columns {
		t.judged[[2]int{len(t.rows) - 1, column}] = severity
	}
}

// Trouble returns a severity with its reason, or "" if there is no problem.
func Trouble(severity model.Severity, reason string) string {
	if reason == "" || !severity.IsProblem() {
		return ""
	}
	return string(severity) + ": " + reason
}

func (t *Table) paintCell(cell string, severity model.Severity) string {
	if severity == "" {
		return t.Paint(cell)
	}
	word, _, _ := strings.Cut(cell, " (")
	return strings.Replace(t.Paint(string(severity)), string(severity), word, 1) + cell[len(word):]
}

// Print writes the new rows. Columns never become narrower than before. Colour is added after the widths are known.
func (t *Table) Print(w io.Writer) {
	t.measure()
	if IsTerminal(w) {
		t.fit(TerminalWidth(w))
	}
	for k, row := range t.rows {
		var b strings.Builder
		for i, cell := range row {
			cell = shorten(cell, t.widths[i])
			pad := t.widths[i] - utf8.RuneCountInString(cell) + tableGap
			if t.headed && t.Paint != nil {
				cell = t.paintCell(cell, t.judged[[2]int{k, i}])
			}
			b.WriteString(cell)
			if i < len(row)-1 {
				b.WriteString(strings.Repeat(" ", pad))
			}
		}
		_, _ = fmt.Fprintln(w, b.String())
		t.headed = true
	}
	t.rows, t.judged = nil, nil
}

// DropRows discards the new rows, but not the header.
func (t *Table) DropRows() {
	t.judged = nil
	if t.headed {
		t.rows = nil
	} else if len(t.rows) > 0 {
		t.rows = t.rows[:1]
	}
}

func (t *Table) measure() {
	for _, row := range t.rows {
		for i, cell := range row {
			if i == len(t.widths) {
				t.widths, t.titles = append(t.widths, 0), append(t.titles, utf8.RuneCountInString(cell))
			}
			t.widths[i] = max(t.widths[i], utf8.RuneCountInString(cell), t.least[i])
		}
	}
}

// fit shortens the widest column repeatedly until all columns fit.
func (t *Table) fit(columns int) {
	total := tableGap * (len(t.widths) - 1)
	for _, width := range t.widths {
		total += width
	}
	for ; total > columns; total-- {
		widest, most := -1, leastColumn
		for i, width := range t.widths {
			if width > max(most, t.titles[i]) && !slices.Contains(t.Whole, i) {
				widest, most = i, width
			}
		}
		if widest < 0 {
			return
		}
		t.widths[widest]--
	}
}

// shorten cuts text to most characters and marks the cut.
func shorten(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return Truncate(text, most-1) + "…"
}

// ReserveWidths sets the width of columns to the longest expected values, because rows of changes are printed after the
// header.
func (t *Table) ReserveWidths(words map[int]string) {
	t.least = map[int]int{}
	for column, word := range words {
		t.least[column] = len(word)
	}
}

// PrintFields prints the non-empty fields of an object, one per line.
func PrintFields(w io.Writer, paint func(string) string, pairs ...string) {
	width := 0
	for i := 0; i < len(pairs); i += 2 {
		width = max(width, len(pairs[i]))
	}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			_, _ = fmt.Fprintf(w, "%-*s  %s\n", width+1, pairs[i]+":", paint(OneLine(pairs[i+1])))
		}
	}
}
