package cli

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/units"
)

// keySetter parses the value of one key in a flag such as --check.
type keySetter struct {
	name string
	set  func(value string) error // the error names the problem and valid values
}

// readKeyValues parses the value of a flag with several KEY=VALUE pairs, separated by commas or blanks. Values that
// contain separators are quoted as in a shell. Keys are case-insensitive and may omit hyphens. rest, if not nil,
// accepts further keys and returns whether it did.
func readKeyValues(flag, text string, keys []keySetter, rest func(key, value string) bool) error {
	words, err := splitWords(text, " \t\n,")
	if err != nil {
		return usageError("%s %s: %w", flag, quote(text), err)
	}
	if len(words) == 0 {
		return usageError("%s is empty; use KEY=VALUE with the keys %s", flag, listed(keyNames(keys), "and"))
	}
	given := map[string]bool{}
	for _, word := range words {
		key, value, hasValue := strings.Cut(word, "=")
		if hasValue && rest != nil && rest(key, value) {
			continue
		}
		at := slices.IndexFunc(keys, func(k keySetter) bool { return units.Fold(k.name) == units.Fold(key) })
		switch {
		case at < 0:
			return usageError(
				"%s %s: unknown key %s; use %s", flag, quote(text), quote(key), listed(keyNames(keys), "or"))
		case given[keys[at].name]:
			return usageError("%s %s: %s is given twice; use one of them", flag, quote(text), keys[at].name)
		}
		given[keys[at].name] = true
		if !hasValue {
			value = bareValue
		}
		if err := keys[at].set(value); err != nil {
			return usageError("%s %s: %s: %w", flag, quote(text), keys[at].name, err)
		}
	}
	return nil
}

// bareValue marks a key without a value. No written value can equal it.
const bareValue = "\x00"

func keyNames(keys []keySetter) []string {
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = k.name
	}
	return names
}

// splitWords splits text like a shell: parts of a word can be in '…' or "…", and a backslash escapes the next
// character except within '…'.
func splitWords(text, separators string) (words []string, err error) {
	var word strings.Builder
	var within rune // the open quote
	inside, escaped := false, false
	for _, r := range text {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\' && within != '\'':
			inside, escaped = true, true
		case within != 0 && r == within:
			within = 0
		case within != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			inside, within = true, r
		case strings.ContainsRune(separators, r):
			if inside {
				words = append(words, word.String())
			}
			word.Reset()
			inside = false
		default:
			inside = true
			word.WriteRune(r)
		}
	}
	switch {
	case within != 0:
		return nil, usageError("a quote %c is not closed; close it", within)
	case escaped:
		return nil, usageError("nothing follows the last backslash; write \\ for a backslash")
	case inside:
		words = append(words, word.String())
	}
	return words, nil
}

func textKey(to *string) func(string) error {
	return func(value string) error {
		if value == bareValue || value == "" {
			return usageError("the value is missing")
		}
		*to = value
		return nil
	}
}

func numberKey(to *int) func(string) error {
	return func(value string) error {
		n, err := strconv.Atoi(value)
		if err != nil || n <= 0 {
			return usageError("%s is not a number above 0", quoteBare(value))
		}
		*to = n
		return nil
	}
}

func switchKey(to *bool) func(string) error {
	return func(value string) error {
		on, err := units.Bool(value)
		if err != nil && value != bareValue {
			return usageError("%s is neither true nor false", quote(value))
		}
		*to = on || value == bareValue
		return nil
	}
}

func durationKey(to *time.Duration) func(string) error {
	return func(value string) error {
		d, err := units.Duration(value)
		if err != nil || d <= 0 {
			return usageError("%s is not a time above 0s; use for example 5s or 1m30s", quoteBare(value))
		}
		*to = d
		return nil
	}
}

// wordKey accepts one of the words, case-insensitive, with hyphens or underscores.
func wordKey[S ~string](to *S, words ...S) func(string) error {
	return func(value string) error {
		word, ok := oneWord(value, words)
		if !ok {
			return usageError("%s is not supported; use %s", quoteBare(value), listed(lowered(words), "or"))
		}
		*to = word
		return nil
	}
}

func oneWord[S ~string](value string, words []S) (S, bool) {
	word, err := units.Enum(value, words...)
	return word, err == nil
}

// lowered returns the values of an enumeration in the form used on the command line.
func lowered[S ~string](words []S) []string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = strings.ToLower(strings.ReplaceAll(string(word), "_", "-"))
	}
	return out
}

func quoteBare(value string) string {
	if value == bareValue {
		return "nothing"
	}
	return quote(value)
}
