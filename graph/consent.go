package graph

import (
	"context"
	"reflect"
	"slices"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// resolveWithConsent resolves a mutation that may cause the risks which its input or the extensions of its request
// acknowledge. So every refusal can be answered, also that of a mutation whose input has no such field.
func (g gate) resolveWithConsent(ctx context.Context, field *graphql.FieldContext, next graphql.Resolver) (any, error) {
	acknowledge, err := acknowledgedInExtensions(ctx)
	if err != nil {
		return nil, err
	}
	if len(acknowledge) > 0 && field.Args["input"] != nil {
		field.Args["input"] = withAcknowledge(field.Args["input"], acknowledge)
	}
	acknowledge = append(acknowledge, acknowledgedIn(field.Args["input"])...)
	return g.resolveOnce(base.WithConsent(ctx, acknowledge...), field, next)
}

// acknowledgedInExtensions returns extensions.acknowledge of the request. INVALID: it is not a list of known codes.
func acknowledgedInExtensions(ctx context.Context) (acknowledge []string, err error) {
	given := graphql.GetOperationContext(ctx).Extensions[model.AcknowledgeField]
	if given == nil {
		return nil, nil
	}
	entries, isList := given.([]any)
	for _, entry := range entries {
		if text, isText := entry.(string); isText {
			acknowledge = append(acknowledge, text)
		}
	}
	if !isList || len(acknowledge) < len(entries) {
		return nil, model.InvalidField(model.AcknowledgeField,
			`in the extensions of a request, it must be a list of strings, such as ["VOLUME_SHARED:rows"]`)
	}
	return acknowledge, model.CheckAcknowledge(acknowledge)
}

// withAcknowledge returns an input with more entries in its field acknowledge, if it has that field. An area reads the
// field for the risks that only its request shows, and stores it with a request that is carried out later.
func withAcknowledge(input any, more []string) any {
	changed := reflect.New(reflect.TypeOf(input)).Elem()
	changed.Set(reflect.ValueOf(input))
	if field := acknowledgeField(changed); field.IsValid() {
		field.Set(reflect.ValueOf(base.Sorted(slices.Concat(field.Interface().([]string), more))))
	}
	return changed.Interface()
}

func acknowledgedIn(input any) []string {
	if field := acknowledgeField(reflect.ValueOf(input)); field.IsValid() {
		return field.Interface().([]string)
	}
	return nil
}

// acknowledgeField returns the field acknowledge of an input, or of the update that the input rehearses. It returns the
// zero Value if there is none.
func acknowledgeField(input reflect.Value) reflect.Value {
	if input = reflect.Indirect(input); input.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	for k := range input.NumField() {
		switch input.Type().Field(k).Name {
		case "Acknowledge":
			return input.Field(k)
		case "Update":
			return acknowledgeField(input.Field(k))
		}
	}
	return reflect.Value{}
}
