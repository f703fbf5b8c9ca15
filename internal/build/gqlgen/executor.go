package main

import (
	"fmt"
	"go/format"
	"os"
	"strings"
)

// edit replaces a text that the executor has a number of times.
type edit struct {
	times            int
	original, edited string
}

// executorEdits returns the changes to code that no hook of gqlgen reaches.
func executorEdits() []edit {
	const scalar = `"github.com/muster-cloud/muster/graph/scalar"`
	return []edit{
		// NewExecutableSchema parses the schema if its caller gives none.
		{1, "SchemaData: cfg.Schema,", "SchemaData: givenOrParsed(cfg.Schema),"},

		// The transport provides the memory for answers.
		{1, "\t\"bytes\"\n", ""},
		{1, scalar, `"github.com/muster-cloud/muster/graph/internal/encodehook"` + "\n" + scalar},
		{3, "var buf bytes.Buffer\n", ""},
		{1, "buf.Reset()\n", ""},
		{3, "data.MarshalGQL(&buf)\n", ""},
		{3, "buf.Bytes()", "encodehook.Encode(ctx, data)"},
	}
}

// editExecutor applies executorEdits to the file that gqlgen has written.
func editExecutor(file string) error {
	written, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text := string(written)
	for _, e := range executorEdits() {
		if found := strings.Count(text, e.original); found != e.times {
			return fmt.Errorf("%s has %q %d times instead of %d: adapt executorEdits to this version of gqlgen",
				file, e.original, found, e.times)
		}
		text = strings.ReplaceAll(text, e.original, e.edited)
	}
	formatted, err := format.Source([]byte(text))
	if err != nil {
		return err
	}
	return os.WriteFile(file, formatted, 0o644)
}
