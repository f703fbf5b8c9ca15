package goapi

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"io/fs"
	"path/filepath"
)

// CheckConsumer returns an error if the package in dir, which uses the API, doesn't compile with the baseline in files.
// The normal build checks that it compiles with the module.
func (m *Module) CheckConsumer(files fs.FS, dir string) error {
	b, err := m.readBaseline(files)
	if err != nil {
		return err
	}
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(names) == 0 {
		return fmt.Errorf("there is no Go file in %s: %w", dir, err)
	}
	var parsed []*ast.File
	for _, name := range names {
		file, err := parser.ParseFile(b.set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		parsed = append(parsed, file)
	}
	config := types.Config{Importer: b}
	if _, err := config.Check("consumer", b.set, parsed, nil); err != nil {
		return fmt.Errorf("the consumer does not compile with the baseline, so it proves nothing: use only what the release has: %w", err)
	}
	return nil
}
