package spec

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/envfile"
	"github.com/muster-cloud/muster/internal/text/textfile"
	"github.com/muster-cloud/muster/model"
)

// maxEnvFile is the maximum size of an environment file, in bytes.
const maxEnvFile = 1 << 20

// Environment collects the variables for a program. Secrets can come from files or from this process's environment,
// because other users can read command lines.
type Environment struct {
	given, files []string
	fromFiles    []string // names, after Load
}

// Declare adds --env, with the given shorthand, and --env-file to f.
func (e *Environment) Declare(f *pflag.FlagSet, short string) {
	f.StringArrayVarP(&e.given, "env", short, nil,
		"environment variable `KEY=VALUE`; KEY alone copies the value from this shell; may be repeated")
	f.StringArrayVar(&e.files, "env-file", nil,
		"`FILE` with environment variables, one KEY=VALUE per line; may be repeated")
}

// Load returns the variables and prints the notes on the files. --env overrides files, and later files override earlier
// ones.
func (e *Environment) Load(std kit.Std) (model.Map, error) {
	env := model.Map{}
	for _, name := range e.files {
		text, err := textfile.Read(name, maxEnvFile)
		if err != nil {
			return nil, exit.UsageError("--env-file: %w", err)
		}
		variables, notes, err := envfile.Parse(text, std.LookupEnv)
		for _, note := range notes {
			_, _ = fmt.Fprintf(std.Err, "muster: note: --env-file %s: %s\n", output.OneLine(name), note)
		}
		if err != nil {
			return nil, exit.UsageError("--env-file %s: %w", name, err)
		}
		maps.Copy(env, variables)
	}
	e.fromFiles = slices.Sorted(maps.Keys(env))
	for _, entry := range e.given {
		if err := addVariable(env, entry, std.LookupEnv); err != nil {
			key, _, _ := strings.Cut(entry, "=")
			return nil, exit.UsageError("--env %s: %w", output.Quote(key), err)
		}
	}
	return env, nil
}

// NamesFromFiles returns the sorted names of the variables that Load has read from files.
func (e *Environment) NamesFromFiles() []string { return e.fromFiles }

// addVariable parses KEY=VALUE or KEY.
func addVariable(env model.Map, entry string, lookup func(string) (string, bool)) error {
	key, value, given := strings.Cut(entry, "=")
	if key == "" || strings.ContainsAny(key, " \t\"'") {
		return exit.UsageError("it is not KEY=VALUE; write for example MODE=test, without blanks before the =")
	}
	if !given {
		mine, ok := lookup(key)
		if !ok {
			return exit.UsageError("the variable %s is not set in this shell; set it, or give KEY=VALUE", key)
		}
		value = mine
	}
	env[key] = value
	return nil
}
