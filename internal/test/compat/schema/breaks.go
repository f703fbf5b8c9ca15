package schema

import (
	"slices"

	"github.com/vektah/gqlparser/v2"
	"github.com/vektah/gqlparser/v2/ast"
	"github.com/vektah/gqlparser/v2/validator/rules"

	"github.com/muster-cloud/muster/internal/test/compat/promise"
)

// advice states the promise that a kind of change breaks, and the compatible alternative.
type advice struct{ promised, instead string }

const deprecate = `keep it and mark it @deprecated, with what replaces it and the version that removes it`

// breaking returns the kinds of changes that fail the check. Operations of an earlier release are not affected by the
// other kinds that graphql-js reports.
func breaking() map[string]advice {
	return map[string]advice{
		"TYPE_REMOVED": {"operations can name the type", deprecate +
			", on the fields that lead to it"},
		"TYPE_CHANGED_KIND":                {"operations can use the type as it was", "leave it as it is and add a type of another name"},
		"TYPE_REMOVED_FROM_UNION":          {"operations can have a fragment on the type", "keep the type in the union"},
		"VALUE_REMOVED_FROM_ENUM":          {"operations can send the value", deprecate},
		"REQUIRED_INPUT_FIELD_ADDED":       {"operations that leave the field out are accepted", "make it optional, or give it a default that has the effect of before"},
		"IMPLEMENTED_INTERFACE_REMOVED":    {"fragments on the interface match the type", "keep the interface"},
		"FIELD_REMOVED":                    {"operations can use the field", deprecate},
		"FIELD_CHANGED_KIND":               {"clients can read or send the field as the type that it had", "leave it as it is, deprecate it, and add a field of another name"},
		"REQUIRED_ARG_ADDED":               {"operations that leave the argument out are accepted", "make it optional, or give it a default that has the effect of before"},
		"ARG_REMOVED":                      {"operations can give the argument", deprecate},
		"ARG_CHANGED_KIND":                 {"operations can give a value of the type that it had", "leave it as it is, deprecate it, and add an argument of another name"},
		"ARG_DEFAULT_VALUE_CHANGE":         {"operations that leave the argument out keep their meaning", "leave the default as it is; clients that want another value can give it"},
		"INPUT_FIELD_DEFAULT_VALUE_CHANGE": {"operations that leave the field out keep their meaning", "leave the default as it is; clients that want another value can give it"},
		"DIRECTIVE_REMOVED":                {"documents can use the directive", "keep the directive"},
		"DIRECTIVE_ARG_REMOVED":            {"documents can give the argument", "keep the argument"},
		"REQUIRED_DIRECTIVE_ARG_ADDED":     {"documents can leave the argument out", "make it optional"},
		"DIRECTIVE_REPEATABLE_REMOVED":     {"documents can repeat the directive", "keep it repeatable"},
		"DIRECTIVE_LOCATION_REMOVED":       {"documents can use the directive there", "keep the location"},
		"ACCESS_NARROWED":                  {"keys of these roles can use the field", "leave its @auth as it is; put what needs more rights into another field"},
		"ERROR_CODE_ADDED":                 {"the list of error codes is closed: programs have a case for each", "use one of the codes there are, and tell more in the message and extensions"},
	}
}

// noticed lists the changes that don't break older clients but show up in their responses.
var noticed = []string{"VALUE_ADDED_TO_ENUM", "TYPE_ADDED_TO_UNION", "IMPLEMENTED_INTERFACE_ADDED"}

// Breaks returns the changes that break clients of the old schema, and notes on additions that can show up in their
// responses.
func Breaks(old, now *ast.Schema) (broken []promise.Broken, notes []string) {
	known := breaking()
	for _, change := range append(Changes(old, now), meaning(old, now)...) {
		if advice, ok := known[change.Type]; ok {
			broken = append(broken, promise.Broken{
				What:    "GraphQL: " + change.Description,
				Was:     advice.promised,
				Instead: advice.instead,
				Names:   []string{change.Subject},
			})
		} else if slices.Contains(noticed, change.Type) {
			notes = append(notes, change.Description)
		}
	}
	return broken, notes
}

// Operations validates GraphQL operations that an earlier release accepted, and returns each validation error.
func Operations(now *ast.Schema, name, text string) []promise.Broken {
	var broken []promise.Broken
	_, errs := gqlparser.LoadQueryWithRules(now, text, rules.NewDefaultRules())
	for _, err := range errs {
		broken = append(broken, promise.Broken{
			What: "GraphQL: an operation of " + name, Was: "the server accepts it", Now: err.Error(),
			Instead: "change the schema so that clients of that release go on working",
		})
	}
	return broken
}
