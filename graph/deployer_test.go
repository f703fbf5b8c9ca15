package graph

import (
	"slices"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/model"
)

// A key with the role DEPLOYER must stay within its project. deployer_rules.txt lists the operations that it may use,
// and says for each of their arguments and input fields how the server checks that. The file must cover them all.
func TestDeployerRules_CoverEveryInputThatADeployerCanReach(t *testing.T) {
	rules := parseDeployerRules()
	validRules := []string{
		"free", "refused", "seen", "commit", "project", "app", "secret", "volume", "host", "subject", "peer",
	}

	for owner, names := range inputsOfListedOperations(rules) {
		for _, name := range names {
			if !slices.Contains(validRules, rules[owner][name]) {
				t.Errorf("%s of %s has no rule: decide whether it reaches beyond a project, and add it to "+
					"deployer_rules.txt", name, owner)
			}
		}
	}
}

// deployer_rules.txt has no stale entries: each rule is about an argument or input field that the schema has, and that
// a key with the role DEPLOYER can reach.
func TestDeployerRules_NameOnlyInputsThatADeployerCanReach(t *testing.T) {
	rules := parseDeployerRules()
	reachable := inputsOfListedOperations(rules)

	for owner, ruleByName := range rules {
		if _, isReachable := reachable[owner]; !isReachable {
			t.Errorf("%s has rules, and no DEPLOYER reaches it", owner)
		}
		for name := range ruleByName {
			if !slices.Contains(reachable[owner], name) {
				t.Errorf("%s of %s has a rule, and is not in the schema", name, owner)
			}
		}
	}
}

// A key with the role DEPLOYER may not set an input field that has no rule, so a new field is safe until somebody has
// decided about it.
func TestDeployerRules_RefuseAFieldWithoutOne(t *testing.T) {
	// deployer_rules.txt has a rule for the field sticky of HostInput. The gate checks inputs against the rules.
	rules := parseDeployerRules()
	checker := gate{schema: NewSchema(nil).Schema(), rules: rules}
	inputType := ast.NamedType("DeployAppInput", nil)
	input := map[string]any{"hosts": []any{map[string]any{"sticky": true}}}
	if err := checker.checkValue(t.Context(), "Mutation.deployApp", "input", inputType, input); err != nil {
		t.Fatalf("while sticky has its rule, the error is %v, want none", err)
	}

	delete(rules["HostInput"], "sticky")
	err := checker.checkValue(t.Context(), "Mutation.deployApp", "input", inputType, input)

	if model.CodeOf(err) != model.Forbidden {
		t.Errorf("without a rule for sticky, the error is %v, want FORBIDDEN", err)
	}
}

// inputsOfListedOperations returns the names of the arguments of each operation that the rules list, and of the fields
// of each input type within those. The key is their owner: an operation such as "Query.app", or an input type.
func inputsOfListedOperations(rules deployerRules) map[string][]string {
	schema, inputs := NewSchema(nil).Schema(), map[string][]string{}
	var add func(owner, name string, of *ast.Type)
	add = func(owner, name string, of *ast.Type) {
		if slices.Contains(inputs[owner], name) {
			return
		}
		inputs[owner] = append(inputs[owner], name)
		for _, field := range schema.Types[of.Name()].Fields {
			add(of.Name(), field.Name, field.Type)
		}
	}
	for _, root := range []*ast.Definition{schema.Query, schema.Mutation, schema.Subscription} {
		for _, field := range root.Fields {
			operation := root.Name + "." + field.Name
			if rules[operation] == nil {
				continue
			}
			inputs[operation] = nil // an operation without arguments is reachable too
			for _, argument := range field.Arguments {
				add(operation, argument.Name, argument.Type)
			}
		}
	}
	return inputs
}
