package composeapply

import (
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/internal/compose/composefile"
	"github.com/muster-cloud/muster/model"
)

// findLostVariables returns the variables that would be empty in place of a value, such as a password whose name is
// misspelt. Many files leave optional variables unset on purpose, so a variable is not lost if the live version leaves
// it unset too, or if only new settings read it.
func (p *project) findLostVariables(ctx context.Context) []string {
	var lost []string
	empty := p.Files.EmptyVariables()
	readings, _ := p.Files.Readings()
	for _, r := range readings {
		value, isSet := p.Files.Env[r.Name]
		isSetEmpty := isSet && value == ""
		isEmpty := isSetEmpty || slices.Contains(empty, r.Name)
		if isEmpty && p.hadValue(r.Name) {
			lost = append(lost, r.Name)
		}
	}
	if len(empty) > 0 {
		lost = append(lost, p.replacingValues(ctx, empty)...)
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}

func (p *project) hadValue(name string) bool {
	for _, o := range p.encrypted.Variables {
		if o.Name == name {
			return !o.Empty
		}
	}
	return p.pasted[name] != "" || slices.Contains(p.encrypted.Removed, name)
}

// replacingValues returns those of some empty variables that newly stand in a setting which has a value in the live file.
func (p *project) replacingValues(ctx context.Context, empty []string) (names []string) {
	live := p.loadLiveFile(ctx)
	if live == nil {
		return p.possiblyLost(empty)
	}
	wasEmpty := live.EmptyVariables()
	for _, at := range settingsWithValues(live) {
		for _, name := range p.Files.UnsetVariables(at) {
			if slices.Contains(empty, name) && !slices.Contains(wasEmpty, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// loadLiveFile returns nil if the project has no version from a pasted file.
func (p *project) loadLiveFile(ctx context.Context) *composefile.Files {
	if p.live == nil {
		return nil
	}
	source := newSource(p.Files.Name, p.live.Text, "")
	source.Stored = p.live.Variables
	onServer := slices.Clone(p.encrypted.Variables)
	for _, name := range p.encrypted.Removed {
		onServer = append(onServer, model.ProjectVariable{Name: name})
	}
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	if live := composefile.Load(ctx, withVariables(source, onServer)); live.Project != nil {
		return live
	}
	return nil
}

// settingsWithValues returns the keys of a file that can pass a password to a service, and are not empty.
func settingsWithValues(files *composefile.Files) (all []composefile.Path) {
	for _, s := range files.Project.Services {
		at := composefile.Path{"services", s.Name}
		all = append(all, at.To("command"), at.To("entrypoint"))
		for name, value := range s.Environment {
			if value != nil && *value != "" {
				all = append(all, at.To("environment", name))
			}
		}
	}
	for name := range files.Project.Configs {
		all = append(all, composefile.Path{"configs", name, "content"})
	}
	return slices.DeleteFunc(all, func(at composefile.Path) bool { return !files.Has(at) })
}

// possiblyLost stands in for the comparison with the live file. If muster up has deployed the project, or a removed
// project has left its volumes, any empty variable may have had a value, unless the last checkout says otherwise.
func (p *project) possiblyLost(empty []string) []string {
	isDeployed := p.base.Version > 0 && p.base.Status != model.ProjectRemoved
	if !isDeployed && !p.mountsExistingVolume() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(empty), func(name string) bool {
		wasEmpty := func(o model.CheckoutVariable) bool { return o.Name == name && o.Checksum == "" }
		return p.base.Checkout != nil && slices.ContainsFunc(p.base.Checkout.Variables, wasEmpty)
	})
}

func (p *project) mountsExistingVolume() bool {
	exists := func(m model.VolumeMount) bool { return m.Name != "" && p.registry.HasVolume(m.Name) }
	return slices.ContainsFunc(p.Input().Apps, func(a model.ProjectAppInput) bool {
		return slices.ContainsFunc(a.App.Volumes, exists)
	})
}

func (p *project) lossRisks() (risks []model.Warning) {
	for _, name := range p.lost {
		risks = append(risks, model.Warning{
			Code:    model.WarnVariableUnset,
			Message: "the environment variable " + name + " would be empty, where the project may have had a value",
			Avoid:   "give it its value in the variables, or correct its name in the file",
		}.AsRisk(name))
	}
	return risks
}

// unsetWarnings repeats the notes of a plan on the other unset variables, for a caller that has asked for no plan.
func (p *project) unsetWarnings() (warnings []model.Warning) {
	for _, name := range p.Files.EmptyVariables() {
		if !slices.Contains(p.lost, name) && len(warnings) < maxFindings {
			warnings = append(warnings, model.Warning{
				Code:    model.WarnVariableUnset,
				Message: "the environment variable " + name + " is not set, and counts as empty",
				Avoid:   "set it in the variables, or write $$ for a dollar sign",
			})
		}
	}
	for _, f := range p.Files.Findings() {
		if f.File == variablesName && len(warnings) < maxFindings {
			warnings = append(warnings, model.Warning{
				Code:    model.WarnVariableUnset,
				Message: fmt.Sprintf("line %d of the variables: %s", f.Line, f.Message),
				Avoid:   "put a value with a dollar sign in single quotes",
			})
		}
	}
	return warnings
}
