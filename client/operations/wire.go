package operations

import (
	"bytes"
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"strings"
	"time"
)

// convert turns each value of a JSON document that is a time.Duration in the Go type t into text. On the wire, a
// duration is text such as "10s".
func convert(b []byte, t reflect.Type) ([]byte, error) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	var tree any
	if err := d.Decode(&tree); err != nil {
		return nil, err
	}
	tree, err := convertValue(tree, t)
	if err != nil {
		return nil, err
	}
	return json.Marshal(tree)
}

func convertValue(tree any, t reflect.Type) (_ any, err error) {
	switch {
	case tree == nil || t == nil:
		return tree, nil
	case t.Kind() == reflect.Pointer:
		return convertValue(tree, t.Elem())
	case t == reflect.TypeFor[time.Duration]():
		return toText(tree)
	}
	if list, ok := tree.([]any); ok && t.Kind() == reflect.Slice {
		for i := range list {
			if list[i], err = convertValue(list[i], t.Elem()); err != nil {
				return nil, err
			}
		}
	}
	if object, ok := tree.(map[string]any); ok && t.Kind() == reflect.Struct {
		fields := fieldTypes(t)
		for name, value := range object {
			if object[name], err = convertValue(value, fields[strings.ToLower(name)]); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return tree, nil
}

// fieldTypes returns the types of a struct's fields by their JSON names in lower case.
func fieldTypes(t reflect.Type) map[string]reflect.Type {
	types := map[string]reflect.Type{}
	for _, field := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		types[strings.ToLower(cmp.Or(name, field.Name))] = field.Type
	}
	return types
}

// toText writes a number of nanoseconds as text.
func toText(value any) (any, error) {
	n, ok := value.(json.Number)
	if !ok {
		return value, nil
	}
	nanoseconds, err := n.Int64()
	return time.Duration(nanoseconds).String(), err
}

// Marshal writes any value of package model with its durations as text, as the API has them.
func Marshal(in any) ([]byte, error) {
	b, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	return convert(b, reflect.TypeOf(in))
}

// wireOptions read as encoding/json does, but also accept a duration as text. They cache what they learn about types.
var wireOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.WithUnmarshalers(
	jsonv2.UnmarshalFunc(func(b []byte, d *time.Duration) error {
		if bytes.HasPrefix(b, []byte(`"`)) {
			return UnmarshalDuration(b, d)
		}
		return json.Unmarshal(b, (*int64)(d))
	})))

// Unmarshal reads a value whose durations are text.
func Unmarshal(b []byte, out any) error {
	if err := jsonv2.Unmarshal(b, out, wireOptions); err != nil {
		return fmt.Errorf("read an answer: %w", err)
	}
	return nil
}
