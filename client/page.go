package client

import (
	"iter"

	"github.com/muster-cloud/muster/model"
)

// all iterates over the pages of read.
func all[T any](read func(model.PageInput) ([]T, PageInfo, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		first := model.MaxPage
		page := model.PageInput{First: &first}
		for {
			objects, info, err := read(page)
			if err != nil {
				var none T
				yield(none, err)
				return
			}
			for _, object := range objects {
				if !yield(object, nil) {
					return
				}
			}
			if !info.HasNextPage || info.EndCursor == nil {
				return
			}
			page.After = info.EndCursor
		}
	}
}

// collect returns all objects of a list, or its first error.
func collect[T any](objects iter.Seq2[T, error]) ([]T, error) {
	list := []T{}
	for object, err := range objects {
		if err != nil {
			return nil, err
		}
		list = append(list, object)
	}
	return list, nil
}

// namedPage is the size of the first page of a search by name. The server judges a request by its full pages, and would
// refuse several large ones in one.
const namedPage = 10

// pageFor returns the page to request for a filter's name, which may be nil.
func pageFor(name *string, page model.PageInput) model.PageInput {
	if name != nil && page.After == nil {
		page.First = new(namedPage)
	}
	return page
}

// connection is a page of a list in a response.
type connection[E any] interface {
	GetEdges() []E
	GetPageInfo() PageInfo
}

// edge is a pointer to the element E of a connection, which has an object T.
type edge[E, T any] interface {
	*E
	GetNode() *T
}

// unpackPage returns the objects of a page, or the error of the call that read it.
func unpackPage[T, E any, C connection[E], P edge[E, T]](page C, err error) ([]*T, PageInfo, error) {
	if err != nil {
		return nil, PageInfo{}, err
	}
	var objects []*T
	for _, e := range page.GetEdges() {
		objects = append(objects, P(&e).GetNode())
	}
	return objects, page.GetPageInfo(), nil
}
