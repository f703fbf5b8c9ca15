package transport

import (
	"context"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/sys/lru"
)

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
