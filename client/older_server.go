package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/Khan/genqlient/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/formatter"
	"github.com/vektah/gqlparser/v2/gqlerror"
	"github.com/vektah/gqlparser/v2/parser"

	"github.com/muster-cloud/muster/model"
)

// reductionTTL is the time for which a reduced document is used. Then the full one is tried again, because the server
// may have been upgraded.
const reductionTTL = 5 * time.Minute

// documents adapts operations to older servers. Such a server refuses an operation that selects an unknown field,
// before it executes any of it. The client then repeats the operation without these fields, which have their zero value
// in the result. Its methods are safe for concurrent use.
type documents struct {
	mu      sync.Mutex
	reduced map[string]reduction // by full document
}

type reduction struct {
	text  string
	until time.Time
}

// adapted returns the document to send instead of the full one.
func (d *documents) adapted(whole string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r, ok := d.reduced[whole]; ok && time.Now().Before(r.until) {
		return r.text
	}
	return whole
}

// restore discards the reduction of a document, so that the full one is tried next.
func (d *documents) restore(whole string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.reduced, whole)
}

// reduce removes the fields that the server reported as unknown. It returns whether the operation can be sent again.
func (d *documents) reduce(whole, sent string, answer gqlerror.List) bool {
	text, ok := withoutUnknown(sent, answer)
	if !ok {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reduced == nil {
		d.reduced = map[string]reduction{}
	}
	d.reduced[whole] = reduction{text, time.Now().Add(reductionTTL)}
	return true
}

// withoutUnknown returns a document without the fields that the errors report as unknown, and without fragments that
// are then unused. It returns false if there are no such fields, or if a selection would become empty.
func withoutUnknown(text string, answer gqlerror.List) (string, bool) {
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

// adapting sends genqlient's operations in a form that the server supports.
type adapting struct {
	graphql.Client
	documents *documents
}

// MakeRequest implements graphql.Client.
func (a adapting) MakeRequest(ctx context.Context, req *graphql.Request, resp *graphql.Response) error {
	for {
		sent := *req
		sent.Query = a.documents.adapted(req.Query)
		err := a.Client.MakeRequest(ctx, &sent, resp)
		if err == nil || !a.documents.reduce(req.Query, sent.Query, graphQLErrors(err)) {
			nameUnknownInputs(graphQLErrors(err))
			return err
		}
		*resp = graphql.Response{Data: resp.Data}
	}
}

// nameUnknownInputs completes the message with which an older server refuses a newer field of an input.
func nameUnknownInputs(answer gqlerror.List) {
	for _, e := range answer {
		if e != nil && model.IsUnknownInput(e.Message) && text(e.Extensions["field"]) != "" {
			e.Message += " " + text(e.Extensions["field"]) + ": the server is older than this client; upgrade the " +
				"server, or omit the setting"
		}
	}
}

// graphQLErrors returns the errors of a GraphQL response with any HTTP status.
func graphQLErrors(err error) gqlerror.List {
	if refused, ok := errors.AsType[*graphql.HTTPError](err); ok {
		return refused.Response.Errors
	}
	list, _ := errors.AsType[gqlerror.List](err)
	return list
}
