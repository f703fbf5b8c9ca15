package graph

import (
	"context"
	"errors"
	"reflect"

	"github.com/99designs/gqlgen/graphql"
)

var errEmpty = errors.New("it is empty; give it a value, or leave it out")

// refuseEmpty implements @nonEmpty. gqlgen calls it only for an input field that the request has.
func refuseEmpty(ctx context.Context, _ any, next graphql.Resolver) (any, error) {
	given, err := next(ctx)
	if err != nil {
		return nil, err
	}
	value := reflect.Indirect(reflect.ValueOf(given))
	isEmptyList := value.Kind() == reflect.Slice && value.Len() == 0
	if isEmptyList || !value.IsValid() || value.IsZero() {
		return nil, errEmpty
	}
	return given, nil
}
