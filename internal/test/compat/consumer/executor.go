package main

import "github.com/muster-cloud/muster/graph/generated"

// countTypes takes the schema from the executor, with and without giving it one.
func countTypes() (byDefault, given int) {
	plain := generated.NewExecutableSchema(generated.Config{})
	parsed := generated.NewExecutableSchema(generated.Config{Schema: generated.ParseSchema()})
	return len(plain.Schema().Types), len(parsed.Schema().Types)
}

var _ = countTypes
