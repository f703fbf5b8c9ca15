// Package olderschema adapts a GraphQL document to a server with an older schema. It removes only selected fields, and
// never an input.
package olderschema

import (
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/formatter"
	"github.com/vektah/gqlparser/v2/gqlerror"
	"github.com/vektah/gqlparser/v2/parser"

	"github.com/muster-cloud/muster/model"
)

// WithoutUnknown returns a document without the fields that the errors report as unknown, and without fragments that
// are then unused. It returns false if there are no such fields, or if a selection would become empty.
func WithoutUnknown(text string, answer gqlerror.List) (string, bool) {
	unknown := map[gqlerror.Location]bool{}
	for _, e := range answer {
		if e != nil && model.ServerLacksSelection(e.Message) && len(e.Locations) > 0 {
			unknown[e.Locations[0]] = true
		}
	}
	if len(unknown) == 0 {
		return "", false
	}
	document, err := parser.ParseQuery(&ast.Source{Input: text})
	if err != nil {
		return "", false
	}
	r := reducer{unknown: unknown, used: map[string]bool{}}
	for _, f := range document.Fragments {
		f.SelectionSet = r.reduce(f.SelectionSet)
	}
	for _, o := range document.Operations {
		o.SelectionSet = r.reduce(o.SelectionSet)
	}
	if r.removed == 0 || r.emptied {
		return "", false
	}
	for _, o := range document.Operations {
		r.follow(o.SelectionSet, document.Fragments)
	}
	document.Fragments = slices.DeleteFunc(document.Fragments,
		func(f *ast.FragmentDefinition) bool { return !r.used[f.Name] })
	var b strings.Builder
	formatter.NewFormatter(&b).FormatQueryDocument(document)
	return b.String(), true
}

// reducer removes fields from selections.
type reducer struct {
	unknown map[gqlerror.Location]bool
	removed int
	emptied bool            // a selection became empty
	used    map[string]bool // fragments in use
}

func (r *reducer) reduce(set ast.SelectionSet) ast.SelectionSet {
	if len(set) == 0 {
		return set
	}
	set = slices.DeleteFunc(set, func(s ast.Selection) bool {
		f, ok := s.(*ast.Field)
		if !ok || !r.unknown[gqlerror.Location{Line: f.Position.Line, Column: f.Position.Column}] {
			return false
		}
		r.removed++
		return true
	})
	for _, s := range set {
		switch s := s.(type) {
		case *ast.Field:
			s.SelectionSet = r.reduce(s.SelectionSet)
		case *ast.InlineFragment:
			s.SelectionSet = r.reduce(s.SelectionSet)
		}
	}
	r.emptied = r.emptied || len(set) == 0
	return set
}

// follow marks the fragments that a selection uses, directly or indirectly.
func (r *reducer) follow(set ast.SelectionSet, fragments ast.FragmentDefinitionList) {
	for _, s := range set {
		switch s := s.(type) {
		case *ast.Field:
			r.follow(s.SelectionSet, fragments)
		case *ast.InlineFragment:
			r.follow(s.SelectionSet, fragments)
		case *ast.FragmentSpread:
			if f := fragments.ForName(s.Name); f != nil && !r.used[s.Name] {
				r.used[s.Name] = true
				r.follow(f.SelectionSet, fragments)
			}
		}
	}
}
