package composefile

import (
	"errors"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Substitute replaces the variables of a text. Its errors quote no value.
func Substitute(text string, lookup func(name string) (string, bool)) (string, error) {
	d := &document{scope: scope{lookup: lookup}}
	result, _, err := d.substitute(text)
	if err != nil {
		advice := strings.NewReplacer("in the environment or in .env", "with muster project env set")
		return "", errors.New(advice.Replace(explainSubstitution(text, err)))
	}
	return result, nil
}

// Template is a value as it is written.
type Template struct {
	Text string
	// Variables has the names that it reads.
	Variables []string
	// IsBare reports that a variable is named without a value.
	IsBare bool
}

func (p place) template(text string) Template {
	_, used, _ := p.in.substitute(text) // checkVariables reports errors
	return Template{Text: text, Variables: sortedKeys(used)}
}

// TemplateAt returns the scalar at a key, or the zero value.
func (f *Files) TemplateAt(at Path) Template {
	p := f.locate(at)
	if p.depth != len(at) || p.node.Kind != yaml.ScalarNode {
		return Template{}
	}
	return p.template(p.node.Value)
}

// EnvironmentTemplates returns the prevailing entries of a service's key environment, by name.
func (f *Files) EnvironmentTemplates(service string) map[string]Template {
	at, all := Path{"services", service, "environment"}, map[string]Template{}
	add := func(name string, t Template) {
		if _, isOverridden := all[name]; !isOverridden {
			all[name] = t
		}
	}
	for _, p := range f.candidates(at) {
		if p.depth != len(at) {
			continue
		}
		for name, entry := range p.entries() {
			t := entry.template(entry.node.Value)
			t.IsBare = entry.node.Tag == "!!null"
			add(name, t)
		}
		if p.node.Kind == yaml.SequenceNode {
			for _, element := range p.elements() {
				name, text, hasValue := strings.Cut(element.node.Value, "=")
				t := element.template(text)
				t.IsBare = !hasValue
				add(name, t)
			}
		}
		if p.node.Tag == "!override" || p.node.Tag == "!reset" {
			break
		}
	}
	return all
}

// IsProjectEnvFile reports whether an env_file is the .env of the project, for which the server's variables stand.
func (f *Files) IsProjectEnvFile(name string) bool {
	return resolve(f.source.Dir, name) == resolve(f.source.Dir, ".env")
}

// NamesIn returns the variables that an env_file gives to services.
func (f *Files) NamesIn(envFile string) (names []string) {
	short := f.shorten(resolve(f.source.Dir, envFile))
	for key := range f.read.variables {
		if key[0] == short {
			names = append(names, key[1])
		}
	}
	return names
}

// HasLocalValue reports whether a variable has a value that is not on the server.
func (f *Files) HasLocalValue(name string) bool {
	_, isSet := f.env[name]
	return isSet && !f.IsOnServer(name)
}
