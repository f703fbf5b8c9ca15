package compare

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// Text returns a value as text, a struct as key=value pairs without its zero fields. Zero is "".
func Text[T any](value T) string { return valueText(reflect.ValueOf(value)) }

// List returns the texts of the elements of a list, separated by semicolons.
func List[T any](list []T) string { return base.JoinFunc(list, "; ", Text) }

// Set is List for elements whose order has no meaning.
func Set[T any](list []T) string {
	texts := make([]string, len(list))
	for k, element := range list {
		texts[k] = Text(element)
	}
	return strings.Join(base.Sorted(texts), "; ")
}

// Words returns a command as text, with quotes where they are needed.
func Words(words []string) string { return base.JoinFunc(words, " ", base.QuoteWord) }

// runtimeText returns a field of model.Runtime as text. Only the default is "".
func runtimeText(field reflect.Value) string {
	switch {
	case field.IsNil():
		return ""
	case field.Kind() == reflect.Slice:
		var texts []string
		for _, element := range field.Seq2() {
			texts = append(texts, valueText(element))
		}
		return strings.Join(texts, "; ")
	}
	return cmp.Or(valueText(field), fmt.Sprint(reflect.Indirect(field)))
}

func mapText(m model.Map) string {
	return base.JoinFunc(slices.Sorted(maps.Keys(m)), " ", func(key string) string {
		return base.QuoteWord(key) + "=" + base.QuoteWord(m[key])
	})
}

func valueText(v reflect.Value) string {
	if isEmptyList := v.Kind() == reflect.Slice && v.Len() == 0; isEmptyList || v.IsZero() {
		return ""
	}
	switch value := v.Interface().(type) {
	case time.Duration:
		return value.String()
	case model.PortMapping:
		return value.String()
	case model.FileMount, model.NamedSecret, model.SecretVariable:
		return fmt.Sprint(value)
	case model.Map:
		return mapText(value)
	case []string:
		return base.QuoteWord(Words(value))
	}
	switch v.Kind() {
	case reflect.Pointer:
		return valueText(v.Elem())
	case reflect.Struct:
		var pairs []string
		for field, value := range v.Fields() {
			if text := valueText(value); text != "" {
				pairs = append(pairs, base.InputName(field)+"="+text)
			}
		}
		return strings.Join(pairs, " ")
	}
	return base.QuoteWord(fmt.Sprint(v.Interface()))
}
