package graph_test

import (
	"testing"

	"github.com/muster-cloud/muster/graph/generated"
)

func TestExecutor_HasSchemaAndComplexityByItself(t *testing.T) {
	var config generated.Config
	config.Complexity.Node.ID = func(int) int { return 7 }
	executor := generated.NewExecutableSchema(config)
	if got, want := len(executor.Schema().Types), len(generated.ParseSchema().Types); got != want {
		t.Errorf("the schema has %d types, want %d", got, want)
	}
	if cost, _ := executor.Complexity(t.Context(), "Node", "id", 0, nil); cost != 7 {
		t.Errorf("Node.id costs %d, want 7", cost)
	}
}
