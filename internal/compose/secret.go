package compose

import (
	"cmp"

	"github.com/muster-cloud/muster/model"
)

// addExternalSecret mounts a secret of the cluster. source is its key in the file.
func (s *Service) addExternalSecret(m model.FileMount, source string) {
	s.App.Runtime.NamedSecrets = append(s.App.Runtime.NamedSecrets, model.NamedSecret{
		Name: cmp.Or(s.project.spec.Secrets[source].Name, source),
		Path: m.Path,
		UID:  m.UID,
		GID:  m.GID,
		Mode: m.Mode,
	})
}

// translateSecretEnv reads x-muster.secret_env. Its values are keys of external secrets, or names in the cluster.
func (s *Service) translateSecretEnv(names model.Map) {
	for _, variable := range sortedKeys(names) {
		name := names[variable]
		declared, found := s.project.spec.Secrets[name]
		if found && !bool(declared.External) {
			s.refuse(s.key("x-muster", "secret_env", variable),
				"the secret %s is not external; store it with muster secret set, and declare it as external", name)
			continue
		}
		s.App.Runtime.SecretEnv = append(s.App.Runtime.SecretEnv,
			model.SecretVariable{Variable: variable, Name: cmp.Or(declared.Name, name)})
	}
}
