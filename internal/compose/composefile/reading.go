package composefile

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/muster-cloud/muster/internal/compose/placeholder"
)

// Reading is a variable that the files read.
type Reading struct {
	Name, Value string
	Set         bool
	// EnvFile is the env_file that gives the variable to a service, relative to the project; empty for a substitution.
	EnvFile string
	// From is the absolute path of the file with the value; empty for the caller's environment and the server.
	From string
}

// readings collects what Load has read.
type readings struct {
	variables map[[2]string]Reading // by EnvFile and Name
	origins   map[string]string     // the last env file of each variable for substitution
	envFiles  map[string]bool
	exposed   map[string]bool      // see IsExposed
	empty     map[Finding][]string // the variables of each note that one counts as empty
}

func newReadings() readings {
	return readings{
		variables: map[[2]string]Reading{},
		origins:   map[string]string{},
		envFiles:  map[string]bool{},
		exposed:   map[string]bool{},
		empty:     map[Finding][]string{},
	}
}

// noteVariable records a substitution, unless its value only says where or under which name the project is.
func (f *Files) noteVariable(name string, lookup func(string) (string, bool)) {
	key := [2]string{"", name}
	if name == "PWD" || name == "HOME" || name == "COMPOSE_PROJECT_NAME" || f.read.variables[key].Set {
		return
	}
	r := Reading{Name: name}
	r.Value, r.Set = lookup(name)
	if _, given := f.source.LookupEnv(name); !given {
		r.From = f.read.origins[name]
	}
	f.read.variables[key] = r
	f.noteServerVariables(r.Value)
}

// noteEnvFile records the variables that an env_file of a service has added or changed.
func (f *Files) noteEnvFile(path string, before, after types.Mapping) {
	from := resolve(f.source.Dir, path)
	short := f.shorten(from)
	f.read.envFiles[short] = true
	for name, value := range after {
		if old, known := before[name]; !known || old != value {
			f.read.variables[[2]string{short, name}] = Reading{name, value, true, short, from}
			f.noteServerVariables(value)
		}
	}
}

// Readings returns the variables that the files read, and the env files of the services. Both are sorted.
func (f *Files) Readings() (variables []Reading, envFiles []string) {
	variables = slices.SortedFunc(maps.Values(f.read.variables), func(a, b Reading) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.EnvFile, b.EnvFile))
	})
	for k, r := range variables {
		if f.IsFromServer(r) {
			variables[k].Value = placeholder.Variable.Of(r.Name) // also an empty one has not lost its value
			variables[k].From = ""
		}
	}
	return variables, sortedKeys(f.read.envFiles)
}

// UnsetVariables returns the variables without a value that are substituted at or below a key.
func (f *Files) UnsetVariables(at Path) (names []string) {
	for name := range f.substitutedAt(at) {
		if r, read := f.read.variables[[2]string{"", name}]; read && !r.Set {
			names = append(names, name)
		}
	}
	return names
}

// EmptyVariables returns the sorted variables that count as empty, because they are not set and have no default. It
// leaves out those that only inactive services read.
func (f *Files) EmptyVariables() (names []string) {
	for _, note := range f.findings {
		names = append(names, f.read.empty[note]...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
