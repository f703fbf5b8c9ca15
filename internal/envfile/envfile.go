package envfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/muster-cloud/muster/internal/textfile"
)

// maxNotes is the maximum number of notes on single lines.
const maxNotes = 10

var (
	validName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	exported  = regexp.MustCompile(`^export[ \t]+`)
)

// Parse returns the variables in text, a result of package textfile. lookup supplies the value for a name alone. The
// notes point to values that a shell would read differently; they are returned with an error too.
func Parse(text []byte, lookup func(string) (string, bool)) (env map[string]string, notes []string, err error) {
	env = map[string]string{}
	for i, line := range strings.Split(string(text), "\n") {
		if trimmed := strings.TrimSpace(line); trimmed == "" || trimmed[0] == '#' {
			continue
		}
		line = exported.ReplaceAllString(strings.TrimLeft(line, " \t"), "")
		name, value, err := variable(line, lookup)
		if err != nil {
			return nil, notes, fmt.Errorf("line %d: %w", i+1, err)
		}
		env[name] = value
		_, written, _ := strings.Cut(line, "=")
		switch note := noteOn(written); {
		case note != "" && len(notes) < maxNotes:
			notes = append(notes, fmt.Sprintf("line %d: %s", i+1, note))
		case note != "" && len(notes) == maxNotes:
			notes = append(notes, "further lines have such values")
		}
	}
	return env, notes, nil
}

func variable(line string, lookup func(string) (string, bool)) (name, value string, err error) {
	name, value, found := strings.Cut(line, "=")
	if !found {
		name = strings.TrimSpace(name)
	}
	if !validName.MatchString(name) {
		return "", "", errors.New("it is not KEY=VALUE; write for example MODE=test, with only letters, digits and _ " +
			"before the =")
	}
	if found {
		return name, value, textfile.CheckUTF8(value)
	}
	if value, found = lookup(name); !found {
		return "", "", errors.New("it has no =, and names no variable that is set in this shell; set the variable, " +
			"or write for example MODE=test")
	}
	return name, value, nil
}

func noteOn(value string) string {
	quoted := strings.HasPrefix(value, `"`) || strings.HasPrefix(value, "'")
	switch {
	case quoted && !strings.Contains(value[1:], value[:1]):
		return "the quote is not closed, and a value ends with its line; pass a value of several lines with --env KEY"
	case quoted && strings.HasSuffix(strings.TrimSpace(value), value[:1]):
		return "the quotes are part of the value; remove them unless the program expects them"
	case strings.Contains(value, " # "):
		return "the text after # is part of the value; put a comment on a line of its own"
	case strings.TrimSpace(value) != strings.TrimLeft(value, " \t"):
		return "the blanks at the end of the line are part of the value"
	}
	return ""
}
