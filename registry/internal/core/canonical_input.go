package core

import (
	"encoding/json"
	"reflect"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// inputDefaults returns the defaults that schema.graphqls has for the inputs with a requestId. Defaults that are zero
// values are left out.
func inputDefaults() []any {
	return []any{
		model.LaunchInstanceInput{Image: model.DefaultImage},
		model.DeployServiceInput{DrainFor: new(model.DefaultDrainFor)},
		model.Published{Protocol: model.TCP},
		model.Check{Interval: model.DefaultCheckInterval, Tries: 1, FailAfter: 1, PassAfter: 1},
		model.RestartPolicy{}.WithDefaults(),
		model.RegistrationSpec{Priority: new(model.DefaultPriority)},
	}
}

// CanonicalInput returns an API input as JSON with sorted keys, without absent fields and fields that have their
// default value. The text is the same whether the caller wrote a default out or not, and stays the same when the input
// type gets another optional field.
func CanonicalInput(input any) []byte {
	defaults := map[reflect.Type]reflect.Value{}
	for _, d := range inputDefaults() {
		defaults[reflect.TypeOf(d)] = reflect.ValueOf(d)
	}
	text, _ := json.Marshal(canonicalValue(reflect.ValueOf(input), defaults)) // cannot fail for an input of the API
	return text
}

func canonicalValue(v reflect.Value, defaults map[reflect.Type]reflect.Value) any {
	if _, special := v.Interface().(json.Marshaler); special {
		return v.Interface()
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		return canonicalValue(v.Elem(), defaults)
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = canonicalValue(v.Index(i), defaults)
		}
		return list
	case reflect.Struct:
		return canonicalFields(v, defaults)
	}
	return v.Interface()
}

func canonicalFields(v reflect.Value, defaults map[reflect.Type]reflect.Value) map[string]any {
	fields := map[string]any{}
	implied, hasDefaults := defaults[v.Type()]
	for i := range v.NumField() {
		if !v.Type().Field(i).IsExported() {
			continue
		}
		field := v.Field(i)
		fallback := reflect.Zero(field.Type())
		if hasDefaults {
			fallback = implied.Field(i)
		}
		if isAbsent(field) || reflect.DeepEqual(field.Interface(), fallback.Interface()) {
			continue
		}
		fields[InputName(v.Type().Field(i))] = canonicalValue(field, defaults)
	}
	return fields
}

// isAbsent reports whether a field is absent. A zero value is not: drainFor "0s" differs from an absent drainFor, which
// means 5s.
func isAbsent(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return v.IsNil()
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	}
	return false
}

// InputName returns the name of a field in the API. A field without a JSON name is part of the input, too.
func InputName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "" || name == "-" {
		return f.Name
	}
	return name
}
