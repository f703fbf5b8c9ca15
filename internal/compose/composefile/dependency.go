package composefile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
)

// toProject is loader.ModelToProject, which gets the model without its dependencies: compose-go searches for a cycle
// along every chain of them, and a few dozen services can have billions.
func toProject(merged map[string]any, o *loader.Options, details types.ConfigDetails) (*types.Project, error) {
	dependencies := map[string]types.DependsOnConfig{}
	services, _ := merged["services"].(map[string]any)
	for name, value := range services {
		service, _ := value.(map[string]any)
		var own types.DependsOnConfig
		if err := loader.Transform(service["depends_on"], &own); err != nil {
			return nil, err
		}
		dependencies[name] = own
		delete(service, "depends_on")
	}
	project, err := loader.ModelToProject(merged, o, details)
	if err != nil {
		return nil, err
	}
	for _, all := range []types.Services{project.Services, project.DisabledServices} {
		for name, s := range all {
			s.DependsOn = dependencies[name]
			all[name] = s
		}
	}
	if o.SkipConsistencyCheck {
		return project, nil
	}
	checked := map[string]bool{}
	for _, name := range project.ServiceNames() {
		if err := checkDependencies(project, []string{name}, checked); err != nil {
			return nil, err
		}
	}
	return project, nil
}

// dependencyError is a dependency on a service that is missing, or one in a cycle.
type dependencyError struct {
	chain   []string // its first service depends on its second
	isCycle bool
}

func (e dependencyError) Error() string {
	if e.isCycle {
		return "the services depend on each other in a cycle, " + strings.Join(e.chain, " -> ") +
			"; remove one of these dependencies"
	}
	return fmt.Sprintf("there is no service %q; correct the name, or activate its profile with --profile", e.chain[1])
}

// checkDependencies follows the dependencies of the last service of a chain, and visits each service once.
func checkDependencies(p *types.Project, chain []string, checked map[string]bool) error {
	name := chain[len(chain)-1]
	if checked[name] {
		return nil
	}
	needs := p.Services[name].DependsOn
	for _, other := range sortedKeys(needs) {
		_, active := p.Services[other]
		_, disabled := p.DisabledServices[other]
		if !active && (!disabled || needs[other].Required) {
			return dependencyError{chain: []string{name, other}}
		}
		if i := slices.Index(chain, other); i >= 0 {
			return dependencyError{chain: append(chain[i:], other), isCycle: true}
		}
		if err := checkDependencies(p, append(chain, other), checked); err != nil {
			return err
		}
	}
	checked[name] = true
	return nil
}
