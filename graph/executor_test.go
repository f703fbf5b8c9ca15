package graph_test

import (
	"testing"

	"github.com/muster-cloud/muster/graph/generated"
)

// A program may use the generated executor without package graph. The executor then loads the whole schema by itself.
func TestExecutor_LoadsTheSchemaIfItsConfigHasNone(t *testing.T) {
	executor := generated.NewExecutableSchema(generated.Config{})

	wantEqual(t, "the number of types", len(generated.ParseSchema().Types), len(executor.Schema().Types))
}

// The generated executor takes the cost of a field from the function that its configuration has for that field.
func TestExecutor_UsesTheComplexityFunctionsOfItsConfig(t *testing.T) {
	const costOfID, costOfSubfields = 7, 0
	var config generated.Config
	config.Complexity.Node.ID = func(int) int { return costOfID }
	executor := generated.NewExecutableSchema(config)

	cost, _ := executor.Complexity(t.Context(), "Node", "id", costOfSubfields, nil)

	wantEqual(t, "the cost of Node.id", costOfID, cost)
}
