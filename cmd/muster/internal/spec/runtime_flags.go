package spec

import (
	"reflect"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/flagvalue"
	"github.com/muster-cloud/muster/cmd/muster/internal/yamlfile"
	"github.com/muster-cloud/muster/model"
)

// runtimeSetting describes a field of model.Runtime.
type runtimeSetting struct {
	field       string // as in the API
	flag, usage string
	example     string // a valid value
	syntax
}

// syntax reads and writes the value of a pointer, or one element of a list.
type syntax struct {
	kind   string // the type of the flag
	parse  func(string) (any, error)
	format func(any) string
}

func syntaxOf[T any](kind string, parse func(string) (T, error), format func(T) string) syntax {
	return syntax{kind, parsedBy(parse), func(value any) string { return format(value.(T)) }}
}

// fieldIn returns the setting's field of r.
func (s runtimeSetting) fieldIn(r *model.Runtime) reflect.Value {
	return reflect.ValueOf(r).Elem().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, s.field) })
}

// runtimeValue is the value of a setting's flag. The flag of a list may be repeated, and "none" empties the list.
type runtimeValue struct {
	of *model.Runtime
	runtimeSetting
}

func (v runtimeValue) Type() string { return v.kind }

func (v runtimeValue) IsList() bool { return v.fieldIn(v.of).Kind() == reflect.Slice }

func (v runtimeValue) Set(text string) error {
	field := v.fieldIn(v.of)
	if field.Kind() == reflect.Slice && strings.EqualFold(text, "none") {
		field.Set(reflect.MakeSlice(field.Type(), 0, 0))
		return nil
	}
	value, err := v.parse(text)
	if err != nil {
		return err
	}
	if field.Kind() == reflect.Slice {
		field.Set(reflect.Append(field, reflect.ValueOf(value)))
		return nil
	}
	field.Set(reflect.New(field.Type().Elem()))
	field.Elem().Set(reflect.ValueOf(value))
	return nil
}

func (v runtimeValue) String() string {
	field := v.fieldIn(v.of)
	switch {
	case field.IsNil():
		return ""
	case field.Kind() == reflect.Pointer:
		return v.format(field.Elem().Interface())
	}
	var texts []string
	for _, element := range field.Seq2() {
		texts = append(texts, v.format(element.Interface()))
	}
	return strings.Join(texts, ", ")
}

// RuntimeFlags are the flags for model.Runtime.
type RuntimeFlags struct{ given model.Runtime }

// Declare adds the flags to f.
func (r *RuntimeFlags) Declare(f *pflag.FlagSet) {
	for _, s := range runtimeSettings() {
		f.Var(runtimeValue{&r.given, s}, s.flag, s.usage)
		if s.kind == "bool" {
			f.Lookup(s.flag).NoOptDefVal = "true"
		}
	}
}

// ApplyTo replaces the fields whose flags were given.
func (r *RuntimeFlags) ApplyTo(to *model.Runtime) {
	for _, s := range runtimeSettings() {
		if value := s.fieldIn(&r.given); !value.IsNil() {
			s.fieldIn(to).Set(value)
		}
	}
}

// FormatRuntime returns the names and values of the fields that are set, for output.PrintFields.
func FormatRuntime(r model.Runtime) (pairs []string) {
	for _, s := range runtimeSettings() {
		if text := (runtimeValue{&r, s}).String(); text != "" {
			pairs = append(pairs, strings.ReplaceAll(s.flag, "-", " "), text)
		}
	}
	return pairs
}

// withRuntimeRules adds the rules for the keys below "runtime" in a file.
func withRuntimeRules(rules map[string]yamlfile.Field) map[string]yamlfile.Field {
	for _, s := range runtimeSettings() {
		rules["runtime."+s.field] = yamlfile.Field{Example: s.example, Parse: s.parse}
	}
	addPortRules(rules)
	return rules
}

// Without this ability, a repeated flag would be refused.
var _ flagvalue.List = runtimeValue{}
