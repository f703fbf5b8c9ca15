package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Calls maps each lookup of a template to the number of entries that it found, before the option preferred is applied.
type Calls map[string]int

// Note records the result of a lookup.
func (c Calls) Note(f model.RegistrationFilter, found int) {
	parts := []string{f.Cluster, f.Protocol, f.Service, f.Address}
	for i, part := range parts {
		parts[i] = cmp.Or(part, "*")
	}
	c[strings.Join(parts, "/")] = found
}

// total returns the sum. An entry found by two lookups counts twice.
func (c Calls) total() int {
	sum := 0
	for _, n := range c {
		sum += n
	}
	return sum
}

// guard refuses a text if its lookups found far fewer entries than those of the current file. before is nil if a file
// exists, but the counts are unknown.
func (t *Target) guard(text []byte, before, now Calls) error {
	for _, call := range slices.Sorted(maps.Keys(now)) {
		n := now[call]
		was, known := before[call]
		switch {
		case n == 0 && t.AllowEmpty:
		case n == 0 && before == nil:
			return t.refuse("--allow-empty",
				"no entry matches %s, and the number of entries in the current file is unknown", call)
		case n == 0 && was > 0:
			return t.refuse("--allow-empty", "no entry matches %s any more; there were %d", call, was)
		case n > 0 && known && (was-n)*100 > was*t.maxShrink():
			return t.refuse("--max-shrink",
				"only %d of %d entries are left for %s; at most %d %% may disappear at once",
				n, was, call, t.maxShrink())
		}
	}
	// A template that changed must not empty the file either. One without lookups may be a fixed text on purpose.
	switch {
	case now.total() > 0 || before.total() == 0 || t.AllowEmpty:
	case len(now) > 0:
		return t.refuse("--allow-empty",
			"no entry matches any lookup of the template; the current file has %d entries", before.total())
	case len(bytes.TrimSpace(text)) == 0:
		return t.refuse("--allow-empty", "the template is empty; the current file has %d entries", before.total())
	}
	return nil
}

func (t *Target) refuse(flag, format string, args ...any) error {
	return failure(Refused, t.Output, nil, "%s; the file is unchanged: use %s if this is intended",
		fmt.Sprintf(format, args...), flag)
}
