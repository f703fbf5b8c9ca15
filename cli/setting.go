package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/muster-cloud/muster/internal/phrase"

	"github.com/spf13/pflag"
)

// A setting is a flag that was declared with settings. It can also be set by a MUSTER_ variable, and its help shows the
// variable and the default. Flags for a single call, such as `instance launch --name`, are no settings, because a
// variable left in the environment must not affect the cluster.

// variableKey is the annotation with the names of a setting's variables. The first one that is set applies.
const variableKey = "muster_variables"

// settings adds the flags of declare as settings.
func settings(flags *pflag.FlagSet, declare func(*pflag.FlagSet)) {
	declared := pflag.NewFlagSet("", pflag.ContinueOnError)
	declare(declared)
	declared.VisitAll(func(f *pflag.Flag) {
		alias(f, variableOf(f.Name))
		flags.AddFlag(f)
	})
}

// alias adds a variable to a setting.
func alias(f *pflag.Flag, variable string) {
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[variableKey] = append(f.Annotations[variableKey], variable)
}

// variableOf returns the variable for a flag: MUSTER_DATA_DIR for data-dir.
func variableOf(flag string) string {
	return "MUSTER_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// readEnvironment sets settings from their variables, unless the flag was given. Empty variables are ignored.
func readEnvironment(flags *pflag.FlagSet, lookup func(string) (string, bool)) error {
	var bad error
	flags.VisitAll(func(f *pflag.Flag) {
		if bad != nil || f.Changed {
			return
		}
		for _, variable := range f.Annotations[variableKey] {
			value, _ := lookup(variable)
			// A value that a shell has read from a file saved on Windows can have a byte order mark and a CR.
			value = strings.TrimSuffix(strings.TrimPrefix(value, "\ufeff"), "\r")
			if value == "" {
				continue
			}
			if err := flags.Set(f.Name, value); err != nil {
				bad = badValue(variable, f, value, err)
			}
			return
		}
	})
	return bad
}

// badValue returns the error for an invalid value of a flag or variable.
func badValue(name string, f *pflag.Flag, value string, err error) error {
	reason := err.Error()
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && invalid.Unwrap() != nil {
		reason = invalid.Unwrap().Error()
	}
	switch f.Value.Type() {
	case "int", "int64":
		reason = "use a whole number"
	case "float64":
		reason = "use a number"
	case "bool":
		reason = "use true or false"
	case "stringToString":
		reason = "use KEY=VALUE"
	}
	return usageError("%s: invalid value %s: %s", name, quote(value), reason)
}

// quote quotes a user's text and shortens it to 60 characters.
func quote(value string) string {
	const most = 60
	value = redacted(value) // first, because a shortened key is no longer recognized
	if runes := []rune(value); len(runes) > most {
		value = string(runes[:most]) + "…"
	}
	return fmt.Sprintf("%q", value)
}

// describeFlags returns the help of flags with their defaults and variables, wrapped at most characters; 0: not
// wrapped.
func describeFlags(flags *pflag.FlagSet, most int) string {
	var names, texts []string
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		names = append(names, flagName(f))
		texts = append(texts, flagText(f))
	})
	return columns(names, texts, most)
}

// columns aligns names and texts in two columns. Texts are wrapped if that leaves enough room for words.
func columns(names, texts []string, most int) string {
	width := 0
	for _, name := range names {
		width = max(width, len(name))
	}
	var b strings.Builder
	for i := range names {
		for n, line := range wrap(texts[i], most-width-4) {
			name := ""
			if n == 0 {
				name = names[i]
			}
			fmt.Fprintf(&b, "  %-*s  %s\n", width, name, line)
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

// wrap breaks text between words. If there is too little room, it returns one line.
func wrap(text string, most int) []string {
	const least = 24
	if most < least {
		return []string{text}
	}
	var lines []string
	for utf8.RuneCountInString(text) > most {
		at := strings.LastIndexByte(cut(text, most+1), ' ')
		if at <= 0 {
			break
		}
		lines, text = append(lines, text[:at]), text[at+1:]
	}
	return append(lines, text)
}

func flagName(f *pflag.Flag) string {
	name := "    --" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", --" + f.Name
	}
	kind, _ := pflag.UnquoteUsage(f)
	if kind != "" {
		name += " " + kind
	}
	return name
}

func flagText(f *pflag.Flag) string {
	_, text := pflag.UnquoteUsage(f)
	variables := f.Annotations[variableKey]
	if len(variables) == 0 {
		if slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
			return text
		}
		return fmt.Sprintf("%s (default %s)", text, shortDuration(f.DefValue))
	}
	standard := shortDuration(strings.Trim(f.DefValue, "[]"))
	if standard == "" {
		standard = "none"
	}
	return fmt.Sprintf("%s (default %s) [%s]", text, standard, strings.Join(variables, ", "))
}

// span formats a duration.
func span(d time.Duration) string { return shortDuration(d.String()) }

// shortDuration removes zero units: 72h0m0s becomes 72h. Other text is unchanged.
func shortDuration(text string) string { return phrase.ShortDuration(text) }
