package core

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// Values are recognised whole from shortestHidden bytes on, and by any part of hiddenPart bytes, because nodes cut what
// they quote from logs. Shorter texts would match too much.
const shortestHidden, hiddenPart = 4, 12

// passwordInURL matches the password of a URL, which programs also print alone.
var passwordInURL = regexp.MustCompile(`://[^/\s:@]*:([^/\s]+)@`)

// hiddenParts returns the names of variables by the parts of their values that may be in a text.
func hiddenParts(text string, envs []model.Map) map[string]string {
	var pairs [1 << 12]bool // of adjacent bytes in the text, hashed; they rule out most parts without an allocation
	pairAt := func(s string, i int) *bool { return &pairs[(int(s[i])*61+int(s[i+1]))%len(pairs)] }
	for i := range len(text) - 1 {
		*pairAt(text, i) = true
	}
	names := map[string]string{}
	add := func(name, part string) {
		if len(part) >= shortestHidden && *pairAt(part, 0) && *pairAt(part, 2) {
			names[part[:min(len(part), hiddenPart)]] = name
		}
	}
	addValue := func(name, value string) {
		for line := range strings.SplitSeq(value, "\n") {
			add(name, line)
		}
		for i := 0; i+hiddenPart <= len(value); i++ {
			add(name, value[i:])
		}
	}
	for _, env := range envs {
		for _, name := range slices.Sorted(maps.Keys(env)) {
			value := env[name]
			addValue(name, value)
			for _, match := range passwordInURL.FindAllStringSubmatch(value, -1) {
				add(name, match[1])
				if decoded, _ := url.PathUnescape(match[1]); decoded != match[1] {
					addValue(name, decoded)
				}
			}
		}
	}
	return names
}

// HideOutput removes from what programs in some instances have printed the variables and secrets of these instances
// and of their services, and the password of any URL. An instance may be nil.
func HideOutput(v View, text string, instances ...*model.Instance) string {
	if text == "" {
		return text
	}
	var values []model.Map
	for _, i := range instances {
		if i == nil {
			continue
		}
		values = append(values, i.Env)
		for _, s := range v.ServicesOf(i.ID) {
			values = append(values, s.Env, secretsToHide(v, s))
		}
	}
	return hideOutput(text, values...)
}

// HideServiceOutput is HideOutput for one service, which does not get the variables of the others in its instance.
func HideServiceOutput(v View, text string, i *model.Instance, s *model.Service) string {
	if text == "" {
		return text
	}
	return hideOutput(text, i.Env, s.Env, secretsToHide(v, s))
}

// hideOutput is the place that all output passes on its way into the state.
func hideOutput(text string, values ...model.Map) string {
	return passwordInURL.ReplaceAllStringFunc(HideValues(text, values...), func(match string) string {
		user, _, _ := strings.Cut(match[len("://"):], ":")
		return "://" + user + ":***@"
	})
}

// HideValues replaces the values of variables in a text by their names.
func HideValues(text string, envs ...model.Map) string {
	if text == "" {
		return text
	}
	names := hiddenParts(text, envs)
	if len(names) == 0 {
		return text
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
