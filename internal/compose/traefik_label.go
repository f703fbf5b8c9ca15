package compose

import (
	"slices"
	"strconv"
	"strings"
)

// traefikLabels are labels or settings with names in lower case.
type traefikLabels map[string]string

func newTraefikLabels(written map[string]string) traefikLabels {
	all := traefikLabels{}
	for _, name := range sortedKeys(written) {
		all[strings.ToLower(name)] = written[name]
	}
	return all
}

func (l traefikLabels) list(name string) []string {
	return strings.Fields(strings.ReplaceAll(l[name], ",", " "))
}

// isOn reports whether a switch is true, or given without a value.
func (l traefikLabels) isOn(name string) bool {
	value, isSet := l[name]
	on, _ := strconv.ParseBool(value)
	return on || isSet && value == ""
}

// isOff reports whether a switch is false or invalid.
func (l traefikLabels) isOff(name string) bool { return l[name] != "" && !l.isOn(name) }

func (l traefikLabels) hasOnly(names ...string) bool {
	return !slices.ContainsFunc(sortedKeys(l), func(name string) bool { return !slices.Contains(names, name) })
}

// below returns the labels that have a prefix, without it.
func (l traefikLabels) below(prefix string) traefikLabels {
	found := traefikLabels{}
	for name, value := range l {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			found[rest] = value
		}
	}
	return found
}

// groups divides the labels by the first part of their names.
func (l traefikLabels) groups() map[string]traefikLabels {
	all := map[string]traefikLabels{}
	for name, value := range l {
		first, rest, _ := strings.Cut(name, ".")
		if all[first] == nil {
			all[first] = traefikLabels{}
		}
		all[first][rest] = value
	}
	return all
}

// size estimates the work of reading the labels, in bytes.
func (l traefikLabels) size() (bytes int) {
	for name, value := range l {
		bytes += len(name) + len(value) + 16
	}
	return bytes + 16
}

func withoutProvider(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(name), "@docker"), "@swarm")
}
