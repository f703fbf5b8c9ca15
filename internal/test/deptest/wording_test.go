package deptest_test

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

var update = flag.Bool("update", false, "record the present counts of hard phrases and long lines")

// Phrases that make a comment hard to decode: say what a thing does, with a noun as the subject.
var hardPhrase = regexp.MustCompile(`(?i)^\w+(?:\.\w+)? (?:is|are) (?:what|who|where|whose|how|why|whether)\b|(?:^|[.:;] )what (?:is|are)\b|` +
	`\b(?:one that|those that|who has|nobody|somebody|whoever|anew|by then|goes on|of its own)\b`)

const maxColumns = 120

// debt counts what is left to improve in a folder.
type debt struct{ phrases, longLines int }

const debtFile = "wording.txt"

// TestWording_OnlyImproves compares each folder with wording.txt: neither count may rise, and a lower one is recorded.
func TestWording_OnlyImproves(t *testing.T) {
	now, where := map[string]debt{}, map[string][]string{}
	eachFile(t, func(name string, data []byte) {
		if !isHandWritten(name, data) || strings.HasSuffix(name, "_test.go") {
			return
		}
		phrases, long := hardPhrases(t, name, data), longLines(name, data)
		folder := path.Dir(name)
		d := now[folder]
		now[folder] = debt{d.phrases + len(phrases), d.longLines + len(long)}
		where[folder] = append(append(where[folder], phrases...), long...)
	})
	if *update {
		var text strings.Builder
		fmt.Fprintf(&text, "# folder, hard phrases in comments, lines over %d columns; see wording_test.go\n", maxColumns)
		for _, folder := range slices.Sorted(maps.Keys(now)) {
			if d := now[folder]; d != (debt{}) {
				fmt.Fprintln(&text, folder, d.phrases, d.longLines)
			}
		}
		if err := os.WriteFile(debtFile, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	recorded := readDebt(t)
	for folder, d := range now {
		before := recorded[folder]
		switch {
		case d.phrases > before.phrases || d.longLines > before.longLines:
			t.Errorf("%s has %d hard phrases and %d long lines, more than the %d and %d of before; all of them:\n%s",
				folder, d.phrases, d.longLines, before.phrases, before.longLines, strings.Join(where[folder], "\n"))
		case d != before:
			t.Errorf("%s has improved: record that by `go test ./internal/test/deptest -run Wording -update`", folder)
		}
		delete(recorded, folder)
	}
	for folder := range recorded {
		t.Errorf("%s has no Go code any more: run `go test ./internal/test/deptest -run Wording -update`", folder)
	}
}

func readDebt(t *testing.T) map[string]debt {
	t.Helper()
	text, err := os.ReadFile(debtFile)
	if err != nil {
		t.Fatal(err)
	}
	recorded := map[string]debt{}
	for line := range strings.Lines(string(text)) {
		var folder string
		var d debt
		if strings.HasPrefix(line, "#") {
			continue
		}
		if _, err := fmt.Sscan(line, &folder, &d.phrases, &d.longLines); err != nil {
			t.Fatalf("%s: %q: %v", debtFile, line, err)
		}
		recorded[folder] = d
	}
	return recorded
}

func hardPhrases(t *testing.T, name string, data []byte) (found []string) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, data, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Error(err)
		return nil
	}
	for _, group := range file.Comments {
		text := strings.Join(strings.Fields((&ast.CommentGroup{List: group.List}).Text()), " ")
		for _, phrase := range hardPhrase.FindAllString(text, -1) {
			found = append(found, fmt.Sprintf("%s: %q", files.Position(group.Pos()), phrase))
		}
	}
	return found
}

func longLines(name string, data []byte) (found []string) {
	for k, line := range bytes.Split(data, []byte("\n")) {
		tabs := bytes.Count(line, []byte("\t"))
		if columns := utf8.RuneCount(line) + 3*tabs; columns > maxColumns { // a tab is four columns wide
			found = append(found, fmt.Sprintf("%s:%d: %d columns", name, k+1, columns))
		}
	}
	return found
}
