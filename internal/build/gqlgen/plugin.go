package main

import (
	"path/filepath"

	"github.com/99designs/gqlgen/codegen"
	"github.com/99designs/gqlgen/codegen/templates"
	"github.com/99designs/gqlgen/plugin"
)

// musterPlugin changes the data from which gqlgen generates the executor, where gqlgen has no option.
type musterPlugin struct{}

var _ plugin.CodeGenerator = musterPlugin{}

func (musterPlugin) Name() string { return "muster" }

func (musterPlugin) GenerateCode(data *codegen.Data) error {
	// All events have one Go type, so a type switch over them would not compile. No field returns the interface.
	delete(data.Interfaces, "ChangeEvent")
	// Fields are read from memory, in less time than it takes to start a goroutine and grow its stack. Root fields and
	// the elements of lists stay concurrent, which the loaders need.
	for _, object := range data.Objects {
		if !object.Root {
			object.DisableConcurrency = true
		}
	}
	return deferSchemaParsing(data)
}

const schemaTemplate = `
{{ reserveImport "github.com/vektah/gqlparser/v2" "gqlparser" }}
{{ reserveImport "github.com/vektah/gqlparser/v2/ast" }}

func givenOrParsed(given *ast.Schema) *ast.Schema {
	if given != nil {
		return given
	}
	return ParseSchema()
}

// ParseSchema parses schema.graphqls. The result is the default of Config.Schema.
func ParseSchema() *ast.Schema {
	return gqlparser.MustLoadSchema(
	{{- range . }}
		&ast.Source{Name: {{ quote .RelativePath }}, Input: {{ rawQuote .Source }}},
	{{- end }}
	)
}
`

// deferSchemaParsing moves the schema's text from the executor into a function. The executor would parse it at the
// start of every command, and only a server needs it.
func deferSchemaParsing(data *codegen.Data) error {
	sources := data.AugmentedSources
	data.AugmentedSources = nil
	return templates.Render(templates.Options{
		PackageName:     data.Config.Exec.Package,
		Filename:        filepath.Join(data.Config.Exec.Dir(), "schema.go"),
		Template:        schemaTemplate,
		Data:            sources,
		GeneratedHeader: true,
		Packages:        data.Config.Packages,
	})
}
