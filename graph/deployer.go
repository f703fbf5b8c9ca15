package graph

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/99designs/gqlgen/graphql"
	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/model"
)

//go:embed deployer_rules.txt
var deployerRulesText string

// deployerRules has the rule of each argument or input field, by operation (as in Query.app) or by input type.
type deployerRules map[string]map[string]string

func parseDeployerRules() deployerRules {
	rules := deployerRules{}
	for line := range strings.Lines(strings.ReplaceAll(deployerRulesText, "\n  ", " ")) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		rules[words[0]] = map[string]string{}
		for _, word := range words[1:] {
			name, rule, _ := strings.Cut(word, ":")
			rules[words[0]][name] = cmp.Or(rule, "free")
		}
	}
	return rules
}

func (r *queryResolver) DeployerOperations(context.Context) (names []string, _ error) {
	for owner := range parseDeployerRules() {
		if _, name, isOperation := strings.Cut(owner, "."); isOperation {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// isForOneProject reports whether the rules of deployers apply to a caller.
func isForOneProject(p model.Principal) bool {
	return p.Role == model.Deployer && p.Scope.Project != ""
}

// checkRole returns an error if the caller may not use a field of an object, whatever its arguments.
func (g gate) checkRole(ctx context.Context, object, field string, requires model.Access) error {
	p := model.PrincipalOf(ctx)
	if !isForOneProject(p) {
		return p.Check(requires)
	}
	if g.rules[object+"."+field] == nil {
		return transport.Caller(ctx).BeyondProject("use %s: that needs the role %s", field, requires)
	}
	return nil
}

// admit returns an error unless the caller may use a field with these arguments.
func (g gate) admit(ctx context.Context, field *graphql.FieldContext, requires model.Access) error {
	if err := g.checkRole(ctx, field.Object, field.Field.Name, requires); err != nil {
		return err
	}
	if !isForOneProject(model.PrincipalOf(ctx)) {
		return nil
	}
	operation := field.Object + "." + field.Field.Name
	given := field.Field.ArgumentMap(graphql.GetOperationContext(ctx).Variables)
	for _, arg := range field.Field.Definition.Arguments {
		if err := g.checkValue(ctx, operation, arg.Name, arg.Type, given[arg.Name]); err != nil {
			return err
		}
	}
	return nil
}

// checkValue applies the rule of an argument or an input field, and those of the fields within it.
func (g gate) checkValue(ctx context.Context, owner, name string, of *ast.Type, value any) error {
	rule := g.rules[owner][name]
	isUnknown := rule == "" && value != nil
	isRefused := rule == "refused" && !isEmpty(value)
	if isUnknown || isRefused {
		return transport.Caller(ctx).BeyondProject("set %s of %s: omit it", name, owner)
	}
	if list := reflect.ValueOf(value); list.Kind() == reflect.Slice {
		for _, element := range list.Seq2() {
			if err := g.checkValue(ctx, owner, name, of, element.Interface()); err != nil {
				return err
			}
		}
		return nil
	}
	fields, isObject := value.(map[string]any)
	if !isObject {
		return g.applyRule(ctx, rule, value)
	}
	for _, f := range g.schema.Types[of.Name()].Fields {
		if err := g.checkValue(ctx, of.Name(), f.Name, f.Type, fields[f.Name]); err != nil {
			return err
		}
	}
	return nil
}

// isEmpty reports whether a value asks for nothing. Clients and the defaults of the schema fill in such values.
func isEmpty(value any) bool {
	v := reflect.ValueOf(value)
	return value == nil || v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0
}

func (g gate) applyRule(ctx context.Context, rule string, value any) error {
	if value == nil || slices.Contains([]string{"free", "refused", "seen", "commit"}, rule) {
		return nil
	}
	name := fmt.Sprint(value)
	switch rule {
	case "volume":
		if name == "" {
			return nil
		}
	case "peer":
		project := model.PrincipalOf(ctx).Scope.Project
		host, _, _ := strings.Cut(name, ":")
		rule, name = "app", project+"/"+strings.TrimSuffix(host, "."+project+".internal")
	case "subject":
		rule = string(model.KindAlertSilence)
	}
	return g.registry.CheckOwnName(ctx, model.ChangeKind(strings.ToUpper(rule)), name)
}
