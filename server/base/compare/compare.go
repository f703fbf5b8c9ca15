// Package compare lists the settings in which two objects differ, as text for people. Plans of deployments use it, and
// so do requests that find an existing object with ifMissing.
//
// Two settings are the same if their texts are. So an absent setting equals its zero value, and an empty list equals
// none. Values that must stay hidden never become text: see [Hidden].
package compare

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// Setting is a field of an object as text. The text is empty if the field is not set.
type Setting struct{ Field, Text string }

// Settings compares two lists of the same fields. before is nil for a new object.
func Settings(before, after []Setting) (changes []model.FieldChange) {
	for k, setting := range after {
		from := ""
		if before != nil {
			from = before[k].Text
		}
		changes = append(changes, Field(setting.Field, from, setting.Text)...)
	}
	return changes
}

// Field returns one change if two texts differ, and otherwise none.
func Field(name, from, to string) []model.FieldChange {
	if from == to {
		return nil
	}
	return []model.FieldChange{{Field: name, From: from, To: to}}
}

// Hidden is Field for a value that no caller may read. It says only that the value is added, removed or replaced. A nil
// value is not set.
func Hidden(name string, from, to *string) []model.FieldChange {
	switch {
	case base.EqualPointees(from, to):
		return nil
	case from == nil:
		return Field(name, "", "(a value)")
	case to == nil:
		return Field(name, "(a value)", "")
	}
	return Field(name, "(a value)", "(another value)")
}

// HiddenValues is Hidden for each key of two maps, sorted by key. The name of a field is the prefix and the key.
func HiddenValues(prefix string, before, after model.Map) (changes []model.FieldChange) {
	for _, key := range base.Sorted(slices.Concat(model.EnvNamesOf(before), model.EnvNamesOf(after))) {
		changes = append(changes, Hidden(prefix+key, valueAt(before, key), valueAt(after, key))...)
	}
	return changes
}

func valueAt(values model.Map, key string) *string {
	if value, exists := values[key]; exists {
		return &value
	}
	return nil
}

// Labels returns the requested labels that an object lacks, or has with another value. Its further labels don't count,
// because images and operators add their own.
func Labels(existing, requested model.Map) (changes []model.FieldChange) {
	for _, name := range model.EnvNamesOf(requested) {
		from := ""
		if value, exists := existing[name]; exists {
			from = base.QuoteWord(value)
		}
		changes = append(changes, Field("labels."+name, from, base.QuoteWord(requested[name]))...)
	}
	return changes
}

// RuntimeSettings returns the fields of a runtime, each with a prefix before its name. The secrets of the runtime must
// have no values.
func RuntimeSettings(prefix string, runtime model.Runtime) (settings []Setting) {
	for field, value := range reflect.ValueOf(runtime).Fields() {
		settings = append(settings, Setting{prefix + base.InputName(field), runtimeText(value)})
	}
	return settings
}
