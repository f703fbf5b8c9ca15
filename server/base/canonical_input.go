package base

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"reflect"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// inputDefaults returns the defaults that the schema has for the inputs with a requestId. Defaults that are zero
// values are left out.
func inputDefaults() []any {
	return []any{
		model.LaunchInstanceInput{Image: model.DefaultImage},
		model.DeployServiceInput{DrainFor: new(model.DefaultDrainFor)},
		model.Published{Protocol: model.TCP},
		model.PortMapping{Count: 1, Protocol: model.TCP},
		model.Check{Interval: model.DefaultCheckInterval, Tries: 1, FailAfter: 1, PassAfter: 1},
		model.RestartPolicy{}.WithDefaults(),
		model.Dependency{Condition: model.DependencyStarted},
		model.RegistrationSpec{Priority: new(model.DefaultPriority)},
	}
}

// CanonicalInput returns an API input as JSON with sorted keys, without absent fields and fields that have their
// default value. The text is the same whether the caller wrote a default out or not, and stays the same when the input
// type gets another optional field.
func CanonicalInput(input any) []byte {
	return canonicalizer{keepsEmpty: true, omitsConsent: true}.encode(input)
}

// withConsent returns the text that releases up to 0.11.0 hashed, in which acknowledge counts.
func withConsent(input any) []byte { return canonicalizer{keepsEmpty: true}.encode(input) }

// secondFormat returns the text that the second release hashed, in which an empty list is an absent one.
func secondFormat(input any) []byte { return canonicalizer{}.encode(input) }

type canonicalizer struct {
	keepsEmpty bool
	// omitsConsent leaves out acknowledge, so that the repetition of a request need not accept its risks again.
	omitsConsent bool
	defaults     map[reflect.Type]reflect.Value
}

func (c canonicalizer) encode(input any) []byte {
	c.defaults = map[reflect.Type]reflect.Value{}
	for _, d := range inputDefaults() {
		c.defaults[reflect.TypeOf(d)] = reflect.ValueOf(d)
	}
	text, _ := json.Marshal(c.valueOf(reflect.ValueOf(input))) // cannot fail for an input of the API
	return text
}

func (c canonicalizer) valueOf(v reflect.Value) any {
	if _, special := v.Interface().(json.Marshaler); special {
		return v.Interface()
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		return c.valueOf(v.Elem())
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = c.valueOf(v.Index(i))
		}
		return list
	case reflect.Struct:
		return c.fieldsOf(v)
	}
	return v.Interface()
}

func (c canonicalizer) fieldsOf(v reflect.Value) map[string]any {
	fields := map[string]any{}
	implied, hasDefaults := c.defaults[v.Type()]
	emptyCounts := c.keepsEmpty && isMerged(v.Type())
	for i := range v.NumField() {
		if !v.Type().Field(i).IsExported() {
			continue
		}
		if c.omitsConsent && v.Type().Field(i).Name == "Acknowledge" {
			continue
		}
		field := v.Field(i)
		if v.Type().Field(i).Anonymous && field.Type() == reflect.TypeFor[model.ServiceSettings]() {
			maps.Copy(fields, c.fieldsOf(field)) // stored hashes have these settings among the input's own fields
			continue
		}
		fallback := reflect.Zero(field.Type())
		if hasDefaults {
			fallback = implied.Field(i)
		}
		if isAbsent(field, emptyCounts) || reflect.DeepEqual(field.Interface(), fallback.Interface()) {
			continue
		}
		fields[InputName(v.Type().Field(i))] = c.valueOf(field)
	}
	return fields
}

// isMerged reports whether settings of a type are merged into an app. There, an absent list keeps the app's list, and
// an empty one clears it.
func isMerged(t reflect.Type) bool {
	return t == reflect.TypeFor[model.AppSettings]() || t == reflect.TypeFor[model.BackupSettings]() ||
		t == reflect.TypeFor[model.Runtime]()
}

// isAbsent reports whether a field is absent. A zero value is not: drainFor "0s" differs from an absent drainFor, which
// means 5s.
func isAbsent(v reflect.Value, emptyCounts bool) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return v.IsNil()
	case reflect.Slice, reflect.Map:
		return v.IsNil() || v.Len() == 0 && !emptyCounts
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

// SettingsVersion returns the version of an object's settings, which an update can require with ifVersion.
//
// The revision of an object would not do, because each report of an agent changes it. So the version is a hash of the
// settings alone. It needs no stored field, and is the same on all servers and after a restart.
func SettingsVersion(settings ...any) string {
	sum := sha256.Sum256(CanonicalInput(settings))
	return hex.EncodeToString(sum[:12])
}
