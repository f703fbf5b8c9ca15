package graph_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
)

// A form shows an error beside the input that extensions.field names. So whichever optional value of a query or
// mutation is wrong, that field must be a path in the operation's input, with an index at each list on the way.
func TestErrors_NameTheirFieldByItsPathInTheInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := newAPI(t)
		api.registerNode(t, "a")
		wrongValues := map[string]any{
			"String": "\x00", "ID": "\x00", "Int": -5, "Int64": -5, "Float": -5, "Duration": "-5s",
			"Map": map[string]any{"\x00": ""},
		}
		// With these, an operation gets as far as the wrong value.
		validValues := map[string]any{
			"uid": string(api.registry.View().LiveNode("a").UID), "path": "/a", "address": "127.0.0.1", "port": 80,
			"RegisterServiceInput.address": "127.0.0.1", "RegisterServiceInput.port": 80,
			"DeployServiceInput.image": "minimal", "DeployServiceInput.type": "NANO", "LaunchInstanceInput.type": "NANO",
			"DeployAppInput.image": "minimal", "DeployAppInput.port": 80, "DeployAppInput.command": []any{"a"},
			"JobInput.image": "minimal", "JobInput.schedule": "@daily", "host": "a.example.com", "addr": "127.0.0.1",
			"VolumeMountInput.name": "a", "CheckInput.kind": "HTTP",
		}
		named, reported := 0, map[string]bool{}
		for _, optional := range optionalValuesOf(apischema.Load()) {
			of := optional.path[len(optional.path)-1].of
			wrong, hasWrong := wrongValues[of.Name()]
			if !hasWrong || optional.operation == "subscription" || len(optional.fields) > 1 {
				continue
			}
			if of.Elem != nil {
				wrong = []any{wrong}
			}
			optional.validValues = validValues
			sent := optional.withinVariable(wrong)
			for _, refusal := range api.execute(t, sent.Query, sent.Variables).Errors {
				field, isNamed := refusal.Extensions["field"].(string)
				if !isNamed {
					continue
				}
				named++
				key := optional.fields[0].Name + " " + field
				if err := followPath(optional.schema, optional.fields[0], field); err != nil && !reported[key] {
					t.Errorf("with a wrong %s, the field is %q: %v (%s)", optional, field, err, refusal.Message)
					reported[key] = true
				}
			}
		}
		if named < 300 {
			t.Errorf("%d errors named a field, want several hundred", named)
		}
	})
}

var pathStep = regexp.MustCompile(`^(\w+)(\[\d+\])?$`)

// followPath fails unless the text is a path from the arguments of a root field, or from within its argument `input`.
func followPath(schema *ast.Schema, root *ast.FieldDefinition, path string) error {
	next := map[string]*ast.Type{}
	for _, argument := range root.Arguments {
		next[argument.Name] = argument.Type
	}
	if input := root.Arguments.ForName("input"); input != nil {
		for _, field := range schema.Types[input.Type.Name()].Fields {
			next[field.Name] = field.Type
		}
	}
	steps := strings.Split(path, ".")
	for k, step := range steps {
		parts := pathStep.FindStringSubmatch(step)
		if parts == nil || next[parts[1]] == nil {
			return fmt.Errorf("the input has no %q", step)
		}
		of, hasIndex, isLast := next[parts[1]], parts[2] != "", k == len(steps)-1
		switch {
		case of.Name() == "Map": // the rest is a key
			return nil
		case of.Elem == nil && hasIndex:
			return fmt.Errorf("%s is no list", parts[1])
		case of.Elem != nil && !hasIndex && !isLast:
			return fmt.Errorf("%s lacks its index", step)
		}
		clear(next)
		for _, field := range schema.Types[of.Name()].Fields {
			next[field.Name] = field.Type
		}
	}
	return nil
}
