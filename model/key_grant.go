package model

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/internal/text/keyname"
)

// MaxGrants is the number of grants that an ADMIN can give to a key.
const MaxGrants = 256

const maxGrantBytes = 1024

// GrantAccessKeyInput changes the grants of a DEPLOYER or NODE key.
type GrantAccessKeyInput struct {
	ID     string   `json:"id"` // or the name
	Add    []string `json:"add,omitempty"`
	Remove []string `json:"remove,omitempty"`
}

// Validate refuses invalid grants.
func (in *GrantAccessKeyInput) Validate() error {
	return first(checkGrants("add", in.Add), checkGrants("remove", in.Remove))
}

func checkGrants(field string, texts []string) error {
	return checkList(field, texts, MaxGrants, checkGrant)
}

func checkGrant(field, text string) error {
	if err := CheckText(field, text, maxGrantBytes); err != nil {
		return err
	}
	g := grant.Of(text)
	if err := g.Check(); err != nil {
		return InvalidField(field, "%.80q is not a grant; %v", text, err)
	}
	if g.Kind == grant.Capability {
		return checkCapabilities(field, []string{g.Value})
	}
	return nil
}

func (s KeyScope) validateProject(role Role) error {
	switch {
	case role == NodeAgent && s.Project == "":
		return checkGrants("scope.grants", s.Grants)
	case role != Deployer && (s.Project != "" || len(s.Grants) > 0):
		return InvalidField("scope",
			"only DEPLOYER keys have a project, and only they and NODE keys have grants; use such a role, or omit them")
	case role != Deployer:
		return nil
	case s.Project == "":
		return InvalidField("scope.project", "a DEPLOYER key is for one project; name it")
	case strings.EqualFold(s.Project, DefaultProject):
		return InvalidField("scope.project",
			"the default project also contains all instances outside of projects; name another project")
	case len(s.Nodes) > 0:
		return InvalidField("scope.nodes", "a DEPLOYER key cannot be limited by nodes; omit them")
	}
	return first(CheckProjectName("scope.project", s.Project), checkGrants("scope.grants", s.Grants))
}

// Warnings returns a sentence for each grant that gives power over a node.
func (s KeyScope) Warnings() []string {
	all := []string{}
	for _, text := range s.Grants {
		if risk := grant.Of(text).Risk(); risk != "" {
			all = append(all, text+": "+risk)
		}
	}
	return all
}

// HasGrant reports whether the scope has exactly this grant.
func (s KeyScope) HasGrant(text string) bool { return slices.Contains(s.Grants, text) }

// OwnsName reports whether the name of a volume or an image has the form PROJECT.NAME for the scope's project.
func (s KeyScope) OwnsName(name string) bool {
	project, _, found := strings.Cut(name, ".")
	return found && s.Project != "" && strings.EqualFold(project, s.Project) && !strings.ContainsAny(name, "/:@")
}

// BeyondProject returns the FORBIDDEN of a DEPLOYER. The text continues the words "and cannot".
func (p Principal) BeyondProject(format string, args ...any) *Error {
	return Errorf(Forbidden, "%s is for the project %s, and cannot "+format,
		append([]any{keyname.Of(p.Name), p.Scope.Project}, args...)...)
}
