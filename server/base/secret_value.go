package base

import (
	"context"
	"path"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// SecretValues has the values of secrets as the sealed parts of its objects, by random id. They never change.
const SecretValues = state.Kind[SecretValue](model.KindSecretValue)

// SecretValue describes a value.
type SecretValue struct {
	Secret string `json:"secret,omitempty"` // PROJECT/NAME; empty: it is a part of a release
	Lost   bool   `json:"lost,omitempty"`   // set by the store, after the loss of its key
	// Variable is PROJECT/NAME for a value of a project's variable, which has no Secret.
	Variable string `json:"variable,omitempty"`
}

// LoadSecret returns the value with an id, whatever the scope of the view.
func LoadSecret(v View, id string) (value []byte, found bool) {
	whole := v.Unrestricted()
	if is := SecretValues.Get(whole, id); is == nil || is.Lost {
		return nil, false
	}
	return SecretValues.Row(whole, id).Sealed, true
}

// hiddenSecretBytes limits the work of HideOutput for each report of a node.
const hiddenSecretBytes = 16 << 10

// secretsToHide returns the secrets of a service for HideOutput.
func secretsToHide(v View, s *model.Service) model.Map {
	values := checkSecretsToHide(v, s)
	for _, m := range s.Runtime.SecretMounts() {
		if values == nil {
			values = model.Map{}
		}
		value, _ := LoadSecret(v, m.ID)
		name := path.Base(m.Path)
		if _, taken := values[name]; taken {
			name = m.Path
		}
		values[name] = string(value[:min(len(value), hiddenSecretBytes)])
	}
	return values
}

// userDataToHide is secretsToHide for the user data of an instance.
func userDataToHide(v View, i *model.Instance) model.Map {
	if !i.HasUserData() {
		return nil
	}
	value, _ := LoadSecret(v, i.FirstBoot.UserDataID)
	return model.Map{"user-data": string(value[:min(len(value), hiddenSecretBytes)])}
}

// RequireNodeKey returns FORBIDDEN for the key of a person, which may otherwise act as any node.
func RequireNodeKey(ctx context.Context, what string) error {
	if p := model.PrincipalOf(ctx); p.Key != "" && p.Role != model.NodeAgent {
		return model.Errorf(model.Forbidden, "only the key of a node gets %s, and the key %s has the role %s: to give "+
			"an agent its own key, run muster token create, and muster agent --join TOKEN@HOST", what, p.Name, p.Role)
	}
	return nil
}
