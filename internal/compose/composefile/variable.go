package composefile

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

// maxReferences limits the variables in one value. The time of compose-go grows with its square.
const maxReferences = 500

// maxScannedBytes limits the result of scannedBytes for one value or env file.
const maxScannedBytes = 8 << 20

var (
	variableName = lazy.Regexp(`[A-Za-z_][A-Za-z0-9_]*(?:[.-][A-Za-z0-9_]+)*`)
	// plainReference matches $$, and variables without a default.
	plainReference = lazy.Regexp(`\$(?:\$|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})`)
	quotedText     = lazy.Regexp(`"(?:[^"\\]|\\.)*"`)

	errExpansion = errors.New("it has too many variables, or their values are too large")
)

// importVariables copies the variables of the caller whose names occur in a text.
func (f *Files) importVariables(text []byte) {
	for _, word := range variableName().FindAllString(string(text), -1) {
		for _, name := range append(strings.FieldsFunc(word, func(r rune) bool { return r == '.' || r == '-' }), word) {
			if value, ok := f.source.LookupEnv(name); ok && (name != "COMPOSE_PROJECT_NAME" || f.Name == "") {
				f.env[name] = value
			}
		}
	}
}

func firstOf(first, second func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		if value, ok := first(name); ok {
			return value, true
		}
		return second(name)
	}
}

// substitute returns a text with its variables replaced, and the values that it has read.
func (d *document) substitute(text string) (result string, used map[string]string, err error) {
	if !strings.Contains(text, "$") {
		return text, nil, nil
	}
	if hasTooManyReferences(text) {
		return "", nil, errExpansion
	}
	d.visits += scannedBytes(text) / 4
	defer recoverAs(&err)
	used = map[string]string{}
	size := 0
	result, err = template.SubstituteWithOptions(text, func(name string) (string, bool) {
		value, ok := d.lookup(name)
		if size += len(value); size > maxExpandedBytes {
			return "", true
		}
		used[name] = value
		return value, ok
	}, template.WithoutLogging)
	if size > maxExpandedBytes {
		return "", nil, errExpansion
	}
	return result, used, err
}

// scannedBytes estimates the work of a substitution: compose-go scans a line again for each ${ in it.
func scannedBytes(text string) (total int) {
	for line := range strings.Lines(text) {
		total += len(line) * (1 + strings.Count(line, "${"))
	}
	return total
}

func hasTooManyReferences(text string) bool {
	if scannedBytes(text) > maxScannedBytes {
		return true
	}
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.Count(line, "${") > maxReferences
	})
}

// checkVariables refuses invalid substitutions and missing required variables, and notes other missing ones.
func (f *Files) checkVariables(d *document) {
	for _, p := range d.top().scalars() {
		if f.expanded <= maxExpandedBytes && !f.isExhausted() {
			f.checkText(p)
		}
	}
}

func (f *Files) checkText(p place) {
	result, used, err := p.in.substitute(p.node.Value)
	for name := range used {
		f.noteVariable(name, p.in.lookup)
	}
	if f.expanded += len(result); f.expanded > maxExpandedBytes {
		err = errExpansion
	}
	if missing, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		f.missing = append(f.missing, missing.Variable)
	}
	if err != nil {
		f.refuseAt(p, "%s", explainSubstitution(p.node.Value, err))
		return
	}
	if !takesServerVariables(p.keys) {
		f.refuseServerVariables(p, result)
	}
	for _, match := range plainReference().FindAllStringSubmatch(p.node.Value, -1) {
		name := cmp.Or(match[1], match[2])
		if _, set := p.in.lookup(name); set || name == "" || f.isExhausted() || !p.dependsOn(name, result) {
			continue
		}
		message := "the variable " + name + " is not set, and counts as empty; set it in the environment or in .env"
		if match[1] != strings.ToUpper(match[1]) { // probably the rest of a password
			message = "a $ begins a variable that is not set, and counts as empty; write $$ for a dollar sign"
		}
		note := p.finding(Noted, message)
		f.findings = append(f.findings, note)
		f.read.empty[note] = append(f.read.empty[note], name)
	}
}

// dependsOn reports whether setting a variable would change a value. One in an unused default does not.
func (p place) dependsOn(variable, value string) bool {
	p.in.visits += scannedBytes(p.node.Value) + 16*strings.Count(p.node.Value, "$")
	other := *p.in
	other.lookup = firstOf(p.in.lookup, func(name string) (string, bool) {
		if name == variable {
			return "set", true
		}
		return "", false
	})
	p.in = &other
	return p.text() != value
}

func explainSubstitution(written string, err error) string {
	if missing, ok := errors.AsType[*template.MissingRequiredError](err); ok {
		reason := ""
		if missing.Reason != "" && strings.Contains(written, "?"+missing.Reason+"}") { // without variables
			reason = " (" + strings.TrimSpace(missing.Reason) + ")"
		}
		return "the variable " + missing.Variable + " is required" + reason + "; set it in the environment or in .env"
	}
	if errors.Is(err, errExpansion) {
		return err.Error()
	}
	return "a ${ begins no valid substitution; write ${NAME}, or $$ for a dollar sign"
}

// variables returns the variables that are substituted at or below p.
func (p place) variables() map[string]string {
	all := map[string]string{}
	for _, s := range p.scalars() {
		_, used, _ := p.in.substitute(s.node.Value)
		maps.Copy(all, used)
	}
	return all
}

func (f *Files) substitutedAt(at Path) map[string]string {
	all := map[string]string{}
	depth := max(f.locate(at).depth, min(len(at), 3))
	for _, p := range f.candidates(at) {
		if p.depth == depth {
			maps.Copy(all, p.variables())
		}
	}
	return all
}

// Variables returns the variables with a value that are substituted at or below a key.
func (f *Files) Variables(at Path) map[string]string {
	all := f.substitutedAt(at)
	maps.DeleteFunc(all, func(name, value string) bool { return value == "" || name == "COMPOSE_PROJECT_NAME" })
	return all
}

// Hide replaces in a text the values of a key's variables by ${NAME}. If the key has any, it also removes quotations,
// which may have a part of a value.
func (f *Files) Hide(at Path, text string) string {
	variables := f.Variables(at)
	if len(at) > 2 && (at[2] == "volumes" || at[2] == "networks") { // their names are defined at the top level
		maps.Copy(variables, f.Variables(at[2:3]))
	}
	if len(variables) == 0 {
		return text
	}
	return quotedText().ReplaceAllStringFunc(HideValues(text, variables), func(quoted string) string {
		if strings.Contains(quoted, "${") {
			return quoted
		}
		return "its value"
	})
}

// HideValues replaces in a text the values of variables by ${NAME}. A short value counts only as a whole word.
func HideValues(text string, variables map[string]string) string {
	const short = 6
	names := sortedKeys(variables)
	slices.SortStableFunc(names, func(a, b string) int { return len(variables[b]) - len(variables[a]) })
	isWord := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i] >= '0' && text[i] <= '9' || text[i]|32 >= 'a' && text[i]|32 <= 'z')
	}
	var out strings.Builder
	for i := 0; i < len(text); {
		found := slices.IndexFunc(names, func(name string) bool {
			n := len(variables[name])
			return n > 0 && strings.EqualFold(text[i:min(i+n, len(text))], variables[name]) &&
				(n >= short || !isWord(i-1) && !isWord(i+n))
		})
		if found < 0 {
			out.WriteByte(text[i])
			i++
			continue
		}
		out.WriteString("${" + names[found] + "}")
		i += len(variables[names[found]])
	}
	return out.String()
}
