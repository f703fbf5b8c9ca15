package composefile

import (
	"maps"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// Overridden has the local values of one source that are ignored, because the server has their variables.
type Overridden struct {
	Source string // FromShell, or the path of a file
	Values model.Map
	// IsWhole reports that the source is a file that has no other variables.
	IsWhole bool
}

// OverriddenValues returns the values that the variables on the server would have without it, sorted by source.
func (f *Files) OverriddenValues() (all []Overridden) {
	if len(f.source.server) == 0 {
		return nil
	}
	bySource := f.readLocalValues()
	for _, source := range slices.Sorted(maps.Keys(bySource)) {
		values := maps.Clone(bySource[source])
		maps.DeleteFunc(values, func(name, _ string) bool { return !f.IsOnServer(name) })
		if len(values) > 0 {
			all = append(all, Overridden{source, values, source != FromShell && len(values) == len(bySource[source])})
		}
	}
	return all
}

// readLocalValues reads the env files again, because a value that refers to a variable has its placeholder so far. It
// leaves out the values that a later file replaces.
func (f *Files) readLocalValues() map[string]model.Map {
	source := f.source
	source.server, source.LookupEnv = nil, source.lookupShell
	files := source.EnvFiles
	if len(f.NamesIn(".env")) > 0 { // env_file reads it, whatever --env-file says
		files = slices.Concat(firstExisting(source.Dir, ".env"), files)
	}
	local := newFiles(source)
	bySource := map[string]model.Map{FromShell: {}}
	for name, value := range local.readEnvFiles(files, source.LookupEnv) {
		file := local.read.origins[name]
		if file == "" { // an empty value has no origin
			file = files[len(files)-1].Name
		}
		if bySource[file] == nil {
			bySource[file] = model.Map{}
		}
		bySource[file][name] = value
	}
	for name := range f.source.server {
		if value, isSet := source.LookupEnv(name); isSet {
			bySource[FromShell][name] = value
		}
	}
	return bySource
}
