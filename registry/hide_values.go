package registry

import (
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster"
)

// Values are recognised whole from shortestHidden bytes on, and by any part of hiddenPart bytes, because nodes cut what
// they quote from logs. Shorter texts would match too much.
const shortestHidden, hiddenPart = 4, 12

// hideValues replaces the values of variables in a text by their names.
func hideValues(text string, env muster.Map) string {
	if text == "" || len(env) == 0 {
		return text
	}
	names := map[string]string{} // by value, line of a value, or part
	for _, name := range slices.Sorted(maps.Keys(env)) {
		value := env[name]
		for line := range strings.SplitSeq(value, "\n") {
			names[line[:min(len(line), hiddenPart)]] = name
		}
		for i := 0; i+hiddenPart <= len(value); i++ {
			names[value[i:i+hiddenPart]] = name
		}
	}
	var out strings.Builder
	hidden := 0 // the end of the last match
	for i := range len(text) {
		for size := min(hiddenPart, len(text)-i); size >= shortestHidden; size-- {
			if name, found := names[text[i:i+size]]; found {
				if i >= hidden {
					out.WriteString("$" + name)
				}
				hidden = max(hidden, i+size)
				break
			}
		}
		if i >= hidden {
			out.WriteByte(text[i])
		}
	}
	return strings.ToValidUTF8(out.String(), "")
}
