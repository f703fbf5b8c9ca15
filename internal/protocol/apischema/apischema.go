// Package apischema loads the GraphQL schema from its files.
//
// The file schema.graphqls has the core of the API, and the files in graph/schema extend it. The core is a valid schema
// by itself, so code that read only that file would miss most operations without any error. The server, the tests and
// `make compat` therefore all load the schema through this package.
package apischema

import (
	"io/fs"
	"strings"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster"
)

// CoreFile is the path of the core's file in a source tree.
const CoreFile = "schema.graphqls"

// extensionFiles is the pattern of the other files. A recorded baseline has none.
const extensionFiles = "graph/schema/*.graphqls"

// Load returns the whole schema of this build. Each call parses the files again, so the caller may change the result.
// Load panics if the schema is invalid.
func Load() *ast.Schema {
	return gqlparser.MustLoadSchema(embeddedSources()...)
}

// LoadCore is like Load, but returns only the core, for tests that something needs no more than the core.
func LoadCore() *ast.Schema {
	return gqlparser.MustLoadSchema(embeddedSources()[0])
}

// Read returns the whole schema of another source tree. It fails if the tree lacks CoreFile, or the schema is invalid.
func Read(tree fs.FS) (*ast.Schema, error) {
	sources, err := readSources(tree)
	if err != nil {
		return nil, err
	}
	return gqlparser.LoadSchema(sources...)
}

// ReadText returns all files of the schema in a source tree as one text. It fails if the tree lacks CoreFile.
func ReadText(tree fs.FS) (string, error) {
	sources, err := readSources(tree)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	for _, source := range sources {
		text.WriteString(source.Input)
	}
	return text.String(), nil
}

func embeddedSources() []*ast.Source {
	sources, err := readSources(muster.SchemaFiles)
	if err != nil {
		panic(err)
	}
	return sources
}

// readSources returns the core's file first, and then the other files sorted by name.
func readSources(tree fs.FS) ([]*ast.Source, error) {
	extensions, err := fs.Glob(tree, extensionFiles)
	if err != nil {
		return nil, err
	}
	var sources []*ast.Source
	for _, path := range append([]string{CoreFile}, extensions...) {
		text, err := fs.ReadFile(tree, path)
		if err != nil {
			return nil, err
		}
		sources = append(sources, &ast.Source{Name: path, Input: string(text)})
	}
	return sources, nil
}
