package composeapply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/internal/compose/placeholder"
	"github.com/muster-cloud/muster/model"
)

// planEncryption sets p.toStore and p.exposed, and returns the source with the variables that the server will have.
// Without EncryptVariables, only the variables that are encrypted already get their pasted values encrypted.
func (p *project) planEncryption(ctx context.Context, source composefile.Source) (composefile.Source, error) {
	pasted, removed := source.EnvNames(), p.in.RemoveVariables
	if !p.in.EncryptVariables {
		removed = nil
		pasted = slices.DeleteFunc(pasted, func(name string) bool {
			return !slices.ContainsFunc(p.encrypted.Variables, func(o model.ProjectVariable) bool { return o.Name == name })
		})
	}
	kept := slices.DeleteFunc(slices.Clone(p.encrypted.Variables), func(o model.ProjectVariable) bool {
		return slices.Contains(pasted, o.Name) || slices.Contains(removed, o.Name)
	})
	in := model.SetProjectVariablesInput{Project: source.Name, Variables: p.chooseEncrypted(ctx, source, kept, pasted)}
	for _, o := range p.encrypted.Variables {
		if _, isPasted := in.Variables[o.Name]; !isPasted && !slices.Contains(kept, o) {
			in.Remove = append(in.Remove, o.Name)
		}
	}
	for name, value := range in.Variables {
		kept = append(kept, model.ProjectVariable{Name: name, Empty: value == ""})
	}
	source = withVariables(source, kept)
	if len(in.Variables)+len(in.Remove) == 0 {
		return source, nil
	}
	err := in.Validate()
	if err == nil {
		p.toStore, err = p.registry.Catalog.StageVariables(ctx, p.registry.View(), in)
	}
	return source, err
}

func withVariables(source composefile.Source, onServer []model.ProjectVariable) composefile.Source {
	source, _ = source.WithServerVariables(func(string) (*model.ProjectVariables, error) { // its only error is ours
		return &model.ProjectVariables{Variables: onServer}, nil
	})
	return source
}

// chooseEncrypted returns the pasted variables that the file can read from the server, and puts the rest in p.exposed.
func (p *project) chooseEncrypted(
	ctx context.Context, source composefile.Source, kept []model.ProjectVariable, pasted []string,
) model.Map {
	values := model.Map{}
	if len(pasted) == 0 {
		return values
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	env := composefile.Load(ctx, withVariables(source, kept)).Env
	for _, name := range pasted {
		isStorable := model.SetProjectVariablesInput{Project: source.Name, Remove: []string{name}}.Validate() == nil
		readsServer := len(placeholder.Variable.KeysIn(model.Map{name: env[name]})) > 0
		if isStorable && !readsServer {
			values[name] = env[name]
		}
	}
	// A refusal can hide others, such as that of a variable which an exposed one reads.
	const maxRounds = 8
	for range maxRounds {
		onServer, before := slices.Clone(kept), len(values)
		for name, value := range values {
			onServer = append(onServer, model.ProjectVariable{Name: name, Empty: value == ""})
		}
		files := composefile.Load(ctx, withVariables(source, onServer))
		maps.DeleteFunc(values, func(name, _ string) bool { return files.IsExposed(name) })
		if len(values) == before {
			break
		}
	}
	for _, name := range pasted {
		if _, isEncrypted := values[name]; !isEncrypted {
			p.exposed = append(p.exposed, name)
		}
	}
	return values
}

// noteExposed returns the note on the variables that are not encrypted, if there are any.
func (p *project) noteExposed() []composefile.Finding {
	if len(p.exposed) == 0 {
		return nil
	}
	return []composefile.Finding{{
		File:    variablesName,
		Verdict: composefile.Noted,
		Message: "not encrypted: " + strings.Join(p.exposed, ", ") + "; to encrypt a variable, give it a value of " +
			"its own, and use it only in environment, env_file and secrets",
	}}
}
