// Command reference generates commands.md, metrics.md and codes.md in docs/reference from the source.
// Run it at the top of the repository:
//
//	go run ./internal/build/reference
//
// In each page it replaces everything below the mark and keeps the text above it.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/cli"
)

// mark separates the handwritten part of a page from the generated part.
const mark = "<!-- Generated from here on: go run ./internal/build/reference -->\n"

func main() {
	pages, err := generate(".")
	for path, text := range pages {
		if err == nil {
			err = os.WriteFile(path, []byte(text), 0o644)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "reference:", err)
		os.Exit(1)
	}
}

// generate returns the new text of each page by its path, for the repository at root.
func generate(root string) (map[string]string, error) {
	metrics, err := metricReference(filepath.Join(root, "server", "internal", "metrics"))
	if err != nil {
		return nil, err
	}
	codes, err := codeReference(root)
	if err != nil {
		return nil, err
	}
	pages := map[string]string{}
	for name, generated := range map[string]string{
		"commands.md": cli.CommandReference(),
		"metrics.md":  metrics,
		"codes.md":    codes,
	} {
		path := filepath.Join(root, "docs", "reference", name)
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		written, _, found := strings.Cut(string(text), mark)
		if !found {
			return nil, fmt.Errorf("%s lacks the line %q", path, strings.TrimSpace(mark))
		}
		pages[path] = written + mark + "\n" + generated
	}
	return pages, nil
}
