package model

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// KindSecret is the kind of a Secret in the change log.
const KindSecret ChangeKind = "SECRET"

// MaxSecretVariableBytes is the maximum size of a secret that is used as a variable.
const MaxSecretVariableBytes = 64 << 10

// Secret is a named value that apps mount or get as a variable. It never includes the value.
type Secret struct {
	Project   string    `json:"project"`
	Name      string    `json:"name"`
	Version   int       `json:"version"` // counts its values, from 1
	UpdatedAt time.Time `json:"updatedAt"`
	UpdatedBy string    `json:"updatedBy"`
	// Users has the names of the apps and the ids of the other services that use it.
	Users []string `json:"users"`
	// Outdated has the users that have an earlier value.
	Outdated []string `json:"outdated"`
}

// Path returns PROJECT/NAME, or only the name in the default project.
func (s *Secret) Path() string { return strings.TrimPrefix(s.Project+"/"+s.Name, DefaultProject+"/") }

// SecretEdge is a secret with its cursor.
type SecretEdge struct {
	Cursor string  `json:"cursor"`
	Node   *Secret `json:"node"`
}

// SecretConnection is a page of secrets.
type SecretConnection struct {
	Edges      []*SecretEdge `json:"edges"`
	PageInfo   *PageInfo     `json:"pageInfo"`
	TotalCount int           `json:"totalCount"`
}

// SetSecretInput creates a secret or replaces its value.
type SetSecretInput struct {
	Name      string `json:"name"` // [PROJECT/]NAME
	Value     []byte `json:"value,omitempty"`
	Generate  bool   `json:"generate,omitempty"`  // the server chooses a random value
	IfMissing bool   `json:"ifMissing,omitempty"` // an existing secret keeps its value
	// RequestID makes a request to the API safe to repeat for 24 hours.
	RequestID string `json:"requestId,omitempty"`
}

// SetSecretPayload is the result of setting a secret.
type SetSecretPayload struct {
	Secret   *Secret  `json:"secret"`
	Changed  bool     `json:"changed"`
	Apps     []string `json:"apps"` // that got a new release
	Revision int64    `json:"revision"`
}

// NamedSecret mounts a Secret as a read-only file in memory.
type NamedSecret struct {
	Name string `json:"name"`           // NAME in the project of the app, or PROJECT/NAME
	Path string `json:"path,omitempty"` // default /run/secrets/NAME
	ID   string `json:"id,omitempty"`   // of the value; the server sets it
	UID  *int   `json:"uid,omitempty"`  // default 0
	GID  *int   `json:"gid,omitempty"`  // default 0
	Mode string `json:"mode,omitempty"` // in octal; default 0444
}

// Mount returns the file of the secret.
func (s NamedSecret) Mount() SecretMount {
	path := cmp.Or(s.Path, "/run/secrets/"+s.Name[strings.Index(s.Name, "/")+1:])
	return SecretMount{Path: path, ID: s.ID, UID: s.UID, GID: s.GID, Mode: s.Mode}
}

// String returns the syntax of --secret.
func (s NamedSecret) String() string {
	s.ID = ""
	return s.Name + s.Mount().String()
}

// SecretVariable sets a variable to the value of a Secret, without a final line break.
type SecretVariable struct {
	Variable string `json:"variable"`
	Name     string `json:"name"`         // as in NamedSecret
	ID       string `json:"id,omitempty"` // as in NamedSecret
}

// Mount returns the file from which a node reads the value whenever it starts a process in the instance.
func (s SecretVariable) Mount() SecretMount {
	return SecretMount{Path: "/run/.secret-env/" + s.Variable, ID: s.ID, Mode: "0400"}
}

// String returns the syntax of --secret-env.
func (s SecretVariable) String() string { return s.Variable + "=" + s.Name }

// SecretMounts returns the files of Secrets, NamedSecrets and SecretEnv.
func (r Runtime) SecretMounts() (all []SecretMount) {
	all = append(all, r.Secrets...)
	for _, s := range r.NamedSecrets {
		all = append(all, s.Mount())
	}
	for _, s := range r.SecretEnv {
		all = append(all, s.Mount())
	}
	return all
}

// CheckSecretName returns INVALID unless a text is [PROJECT/]NAME. The error omits the text, which may be a value.
func CheckSecretName(field, text string) error {
	for _, part := range strings.SplitN(text, "/", 2) {
		if !isSecretWord(part) {
			return InvalidField(field, "it is not the name of a secret; use [PROJECT/]NAME, each with up to %d "+
				"letters, digits, dots, hyphens and underscores", maxSecretWord)
		}
	}
	return nil
}

const maxSecretWord = 128

func isSecretWord(text string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	return strings.Trim(text, ".") != "" && text[0] != '-' && len(text) <= maxSecretWord &&
		strings.Trim(text, allowed) == ""
}

// checkNamedSecrets refuses invalid NamedSecrets and SecretEnv, and those whose path is taken.
func (r Runtime) checkNamedSecrets(taken map[string]bool) error {
	if n := len(r.NamedSecrets) + len(r.SecretEnv); n > MaxFileMounts {
		return InvalidField("runtime.namedSecrets", "with secretEnv there are %d, at most %d are allowed",
			n, MaxFileMounts)
	}
	for i, s := range r.NamedSecrets {
		at, m := fmt.Sprintf("runtime.namedSecrets[%d]", i), s.Mount().File()
		err := first(CheckSecretName(at+".name", s.Name), checkMountPoint(at+".path", m.Path), m.checkAttributes(at))
		if err != nil {
			return err
		}
		if taken[m.Path] {
			return invalidValue(at+".path", "two mounts have the path %s; use different paths", m.Path)
		}
		taken[m.Path] = true
	}
	for i, s := range r.SecretEnv {
		at := fmt.Sprintf("runtime.secretEnv[%d]", i)
		switch err := CheckSecretName(at+".name", s.Name); {
		case err != nil:
			return err
		case !isSecretWord(s.Variable):
			return InvalidField(at+".variable", "it is not the name of a variable; use letters, digits and underscores")
		case s.Variable == "PATH" || s.Variable == "PORT":
			return InvalidField(at+".variable", "muster reads %s itself; set it as a plain variable", s.Variable)
		case taken[s.Mount().Path]:
			return InvalidField(at+".variable", "%s is set twice; remove one", s.Variable)
		}
		taken[s.Mount().Path] = true
	}
	return nil
}
