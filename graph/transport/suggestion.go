package transport

import (
	"slices"
	"strings"

	"github.com/99designs/gqlgen/graphql"
	"github.com/99designs/gqlgen/graphql/errcode"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/gqlerror"
	"github.com/vektah/gqlparser/v2/parser"
	"github.com/vektah/gqlparser/v2/validator"
	"github.com/vektah/gqlparser/v2/validator/core"
	"github.com/vektah/gqlparser/v2/validator/rules"
)

// maxTypoBytes is the length of the longest error message that can be about a typing error. A suggestion compares the
// wrong name with every name that is allowed in its place, so its cost grows with the length of the wrong name.
const maxTypoBytes = 300

// rulesWithoutSuggestions returns the standard rules of validation, except that they never say "Did you mean".
func rulesWithoutSuggestions() *rules.Rules {
	r := rules.NewDefaultRules()
	for _, silent := range []core.Rule{
		rules.FieldsOnCorrectTypeRuleWithoutSuggestions,
		rules.KnownArgumentNamesRuleWithoutSuggestions,
		rules.KnownTypeNamesRuleWithoutSuggestions,
		rules.ScalarLeafsRuleWithoutSuggestions,
		rules.ValuesOfCorrectTypeRuleWithoutSuggestions,
	} {
		r.RemoveRule(strings.TrimSuffix(silent.Name, "WithoutSuggestions"))
		r.AddRule(silent.Name, silent.RuleFunc)
	}
	return r
}

// withSuggestions completes the errors of an invalid request by the names that the caller has probably meant. This
// reveals nothing, because only authenticated callers get this far, and they may all read the schema.
func (h *Handler) withSuggestions(
	operation *graphql.OperationContext, variables map[string]any, found gqlerror.List,
) gqlerror.List {
	if operation.Operation != nil {
		h.describeVariableError(operation.Operation, variables, found[0])
		return found
	}
	if !mayBeTypos(found) || operation.Doc != nil {
		return found
	}
	// The first validation has made no suggestions, because a document with hundreds of long, unknown names would then
	// take seconds. It has shown that this one has only a few short ones.
	document, err := parser.ParseQuery(&ast.Source{Input: operation.RawQuery})
	if err != nil {
		return found
	}
	suggesting := validator.ValidateWithRules(h.schema, document, rules.NewDefaultRules())
	if len(suggesting) == 0 { // the rules accept a document without an operation
		return found
	}
	for _, e := range suggesting {
		errcode.Set(e, errcode.ValidationFailed)
	}
	return suggesting
}

// mayBeTypos reports whether validation has found few errors, all with short messages. A message quotes the wrong name.
func mayBeTypos(found gqlerror.List) bool {
	return len(found) <= maxErrors && !slices.ContainsFunc(found, func(e *gqlerror.Error) bool {
		return e.Extensions["code"] != errcode.ValidationFailed || len(e.Message) > maxTypoBytes
	})
}

// describeVariableError adds the variable and the field to the message of an error in the variables, and a suggestion.
// gqlparser's own messages, such as "unknown field", have those only in their path, which is variable.NAME.FIELD….
func (h *Handler) describeVariableError(operation *ast.OperationDefinition, variables map[string]any, e *gqlerror.Error) {
	if !fromParser(e) || len(e.Path) < 2 {
		return
	}
	path := e.Path[1:]
	e.Message = "variable $" + path.String() + ": " + e.Message
	if len(e.Message) > maxTypoBytes {
		return
	}
	typed, allowed := h.wrongNameAt(operation, variables, path)
	if similar := core.SuggestionList(typed, allowed); len(similar) > 0 {
		e.Message += ". Did you mean " + core.QuotedOrList(similar[:min(len(similar), 5)]...) + "?"
	}
}

// wrongNameAt follows a path into the variables. If the path ends at an unknown field or at the value of an enum, it
// returns the name that the caller has typed there, and the names that are allowed.
func (h *Handler) wrongNameAt(
	operation *ast.OperationDefinition, variables map[string]any, path ast.Path,
) (typed string, allowed []string) {
	variable := operation.VariableDefinitions.ForName(path[:1].String())
	if variable == nil {
		return "", nil
	}
	definition, value := variable.Definition, variables[variable.Variable]
	for _, step := range path[1:] {
		switch step := step.(type) {
		case ast.PathIndex:
			if list, isList := value.([]any); isList { // a single value may stand for a list
				value = list[step]
			}
		case ast.PathName:
			field := definition.Fields.ForName(string(step))
			if field == nil {
				return string(step), namesIn(definition)
			}
			object, _ := value.(map[string]any)
			definition, value = h.schema.Types[field.Type.Name()], object[field.Name]
		}
	}
	if text, isText := value.(string); isText && definition.Kind == ast.Enum {
		return text, namesIn(definition)
	}
	return "", nil
}

// namesIn returns the fields of an input type, or the values of an enum.
func namesIn(definition *ast.Definition) (names []string) {
	for _, field := range definition.Fields {
		names = append(names, field.Name)
	}
	for _, value := range definition.EnumValues {
		names = append(names, value.Name)
	}
	return names
}
