package transport

import (
	"context"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"

	"github.com/muster-cloud/muster/internal/sys/lru"
	"github.com/vektah/gqlparser/v2/lexer"
	"github.com/vektah/gqlparser/v2/parser"
)

// guard enforces the limits of documents and operations: on the text before gqlgen parses it, and on the operation
// before it is executed.
type guard struct {
	handler *Handler
	limits  Limits
	plans   *lru.Cache[*ast.OperationDefinition, *plan]
}

// maxPlans is the number of cached plans.
const maxPlans = 1024

func newGuard(h *Handler) *guard {
	return &guard{handler: h, limits: h.options.Limits, plans: lru.New[*ast.OperationDefinition, *plan](maxPlans)}
}

// ExtensionName implements gqlgen's HandlerExtension.
func (*guard) ExtensionName() string { return "Guard" }

// Validate implements gqlgen's HandlerExtension.
func (*guard) Validate(graphql.ExecutableSchema) error { return nil }

// MutateOperationParameters refuses a document that exceeds a limit. Cached documents have passed this check before.
func (g *guard) MutateOperationParameters(_ context.Context, p *graphql.RawParams) *gqlerror.Error {
	if _, ok := g.handler.documents.cache.Get(p.Query); ok {
		return nil
	}
	source := &ast.Source{Input: p.Query}
	if !g.fewTokens(source) {
		return g.over("tokens", g.limits.Tokens)
	}
	doc, err := parser.ParseQuery(source)
	if err != nil {
		return nil // gqlgen parses it again and reports the error
	}
	m := measurer{doc: doc, fragments: map[string]*measure{}}
	for _, operation := range doc.Operations {
		total := m.selections(operation.SelectionSet)
		total.directives += len(operation.Directives)
		if limit, most, ok := g.exceeded(total); ok {
			return g.over(limit, most)
		}
	}
	return nil
}

// fewTokens reports whether the number of tokens, including comments, is within the limit. Syntax errors are left to
// the parser.
func (g *guard) fewTokens(source *ast.Source) bool {
	tokens := lexer.New(source)
	for range g.limits.Tokens + 1 {
		token, err := tokens.ReadToken()
		if err != nil || token.Kind == lexer.EOF {
			return true
		}
	}
	return false
}

func (g *guard) exceeded(m measure) (limit string, most int, ok bool) {
	switch l := g.limits; {
	case m.depth > l.Depth:
		return "depth", l.Depth, true
	case m.top > l.RootFields:
		return "rootFields", l.RootFields, true
	case m.fields > l.Fields:
		return "fields", l.Fields, true
	case m.aliases > l.Aliases:
		return "aliases", l.Aliases, true
	case m.directives > l.Directives:
		return "directives", l.Directives, true
	}
	return "", 0, false
}

func (g *guard) over(limit string, most int) *gqlerror.Error {
	e := g.handler.refuse(limit,
		"the document exceeds the limit of %d %s; request less, or split it into several operations", most, limit)
	return gqlerror.Wrap(e)
}

// measure is the size of a selection with its fragments expanded.
type measure struct{ fields, depth, aliases, directives, top int }

// measurer computes sizes. It measures each fragment once.
type measurer struct {
	doc       *ast.QueryDocument
	fragments map[string]*measure
}

// enough is the value at which counting stops, far above every limit.
const enough = 1 << 30

func (m measure) plus(other measure) measure {
	return measure{
		fields:     min(m.fields+other.fields, enough),
		depth:      max(m.depth, other.depth),
		aliases:    min(m.aliases+other.aliases, enough),
		directives: min(m.directives+other.directives, enough),
		top:        min(m.top+other.top, enough),
	}
}

func (m *measurer) selections(set ast.SelectionSet) (total measure) {
	for _, selection := range set {
		switch s := selection.(type) {
		case *ast.Field:
			part := m.selections(s.SelectionSet)
			part.fields++
			part.depth++
			part.top = 1
			part.directives += len(s.Directives)
			if s.Alias != s.Name {
				part.aliases++
			}
			total = total.plus(part)
		case *ast.InlineFragment:
			part := m.selections(s.SelectionSet)
			part.directives += len(s.Directives)
			total = total.plus(part)
		case *ast.FragmentSpread:
			part := m.fragment(s.Name)
			part.directives += len(s.Directives)
			total = total.plus(part)
		}
	}
	return total
}

func (m *measurer) fragment(name string) measure {
	if known := m.fragments[name]; known != nil {
		return *known // zero in a cycle, which validation refuses
	}
	size := &measure{}
	m.fragments[name] = size
	if definition := m.doc.Fragments.ForName(name); definition != nil {
		*size = m.selections(definition.SelectionSet)
	}
	return *size
}

// documents is the query cache of gqlgen. It maps query texts to documents that are parsed, validated and within the
// limits.
type documents struct {
	cache *lru.Cache[string, *ast.QueryDocument]
}

// Get returns the document of a query text.
func (d documents) Get(_ context.Context, text string) (*ast.QueryDocument, bool) {
	return d.cache.Get(text)
}

// Add caches a document unless its text is long. gqlgen calls Add for each new document, after the validation and before
// any other use, so this is also the one moment at which the document may be changed.
func (d documents) Add(_ context.Context, text string, doc *ast.QueryDocument) {
	dropNullLiterals(doc)
	if len(text) <= maxCachedText {
		d.cache.Put(text, doc, len(text))
	}
}
