package model

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"time"
)

// KindProjectVariable is the kind of a ProjectVariable in the change log.
const KindProjectVariable ChangeKind = "PROJECT_VARIABLE"

// MaxProjectVariables is the number of variables that the server stores for a project.
const MaxProjectVariables = 256

// ProjectVariable is an encrypted variable of a project, without its value.
type ProjectVariable struct {
	Name      string                `json:"name"`
	Empty     bool                  `json:"empty"`
	Status    ProjectVariableStatus `json:"status,omitempty"`
	UpdatedAt time.Time             `json:"updatedAt"`
	UpdatedBy string                `json:"updatedBy"`
}

// ProjectVariableStatus says how a variable relates to the latest version of its project.
type ProjectVariableStatus string

// The statuses of a variable.
const (
	VariableDeployed ProjectVariableStatus = "DEPLOYED"
	VariablePending  ProjectVariableStatus = "PENDING" // it waits for a deployment
	VariableUnused   ProjectVariableStatus = "UNUSED"
	VariableLost     ProjectVariableStatus = "LOST" // with the encryption key
)

// ProjectVariables are the variables that the server stores for a project. The lists are sorted.
type ProjectVariables struct {
	Variables []ProjectVariable `json:"variables"`
	// Pasted has the names of the other variables of the latest version's ComposeFile, or those that the removal of
	// the project has kept.
	Pasted []string `json:"pasted"`
	// Removed has the names of the variables that the latest version has, and that are no longer stored.
	Removed []string `json:"removed,omitempty"`
}

// VariableChecksum returns the checksum by which a value is compared with that of a ProjectVariable.
func VariableChecksum(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:])
}

// SetProjectVariablesInput sets and removes variables of a project, which need not exist.
type SetProjectVariablesInput struct {
	Project   string `json:"project"`
	Variables Map    `json:"variables,omitzero"`
	// File has further variables in the format of .env. Variables overrides them.
	File   string   `json:"file,omitzero"`
	Remove []string `json:"remove,omitzero"`
}

// Validate checks all but File. Its errors quote no invalid name, which may be a value.
func (in SetProjectVariablesInput) Validate() error {
	for _, name := range append(slices.Sorted(maps.Keys(in.Variables)), in.Remove...) {
		switch {
		case len(name) > maxSecretWord || !variable.MatchString(name):
			return InvalidField("variables", "a name is invalid; use up to %d letters, digits and underscores, with "+
				"no digit first", maxSecretWord)
		case name == "HOME" || name == "PWD" || strings.HasPrefix(name, "COMPOSE_"):
			return InvalidField("variables", "%s decides how the files are read, so it cannot be stored; leave it out",
				name)
		}
	}
	for _, name := range in.Remove {
		if _, set := in.Variables[name]; set {
			return InvalidField("remove", "%s is also set; choose one", name)
		}
	}
	return first(CheckProjectName("project", in.Project), checkEnv(in.Variables))
}

// SetProjectVariablesPayload is the result of a SetProjectVariablesInput.
type SetProjectVariablesPayload struct {
	Changed  []string `json:"changed"` // the sorted names of those that were added, changed or removed
	Revision int64    `json:"revision"`
}

// The codes of the warnings of a ProjectPlan about variables on the server.
const (
	// WarnVariablesRestored: a rollback restores values that were replaced or removed since.
	WarnVariablesRestored = "VARIABLES_RESTORED"
	// WarnVariablesIgnored: stopped apps, or one-shots after a rollback, keep their old values.
	WarnVariablesIgnored = "VARIABLES_IGNORED"
	// WarnVariablesDiffer: muster up ignores local values that differ from those on the server.
	WarnVariablesDiffer = "VARIABLES_DIFFER"
	// WarnVariablesKept: the variables outlast the removal of their project with its volumes.
	WarnVariablesKept = "VARIABLES_KEPT"
)
