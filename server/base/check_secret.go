package base

import (
	"encoding/json"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// CheckSecretOf returns the value of a secret for the header of a service's check. If the process has that secret too,
// this is the value that it was started with, so that a rotation does not fail the replicas that it has yet to replace.
func CheckSecretOf(v View, s *model.Service, name string) (string, error) {
	key := state.SecretKey(state.ProjectOfService(v, s), name)
	whole := v.Unrestricted()
	for _, mount := range s.Runtime.SecretMounts() {
		if value := SecretValues.Get(whole, mount.ID); value != nil && value.Secret == key {
			return loadHeader(whole, key, mount.ID)
		}
	}
	return loadPresentHeader(whole, key)
}

// RequireCheckSecrets returns NOT_FOUND if a project lacks a secret that checks name, and INVALID if no header can hold
// its value.
func RequireCheckSecrets(v View, project string, checks []model.Check) error {
	for _, name := range model.SecretsOfChecks(checks...) {
		if _, err := loadPresentHeader(v, state.SecretKey(project, name)); err != nil {
			return err
		}
	}
	return nil
}

func loadPresentHeader(v View, key string) (string, error) {
	var secret struct { // package catalog has the whole type
		ValueID string `json:"valueId"`
	}
	whole := v.Unrestricted()
	if row := state.Kind[any](model.KindSecret).Row(whole, key); row != nil {
		_ = json.Unmarshal([]byte(row.Body), &secret) // rows are checked when they are loaded
	}
	return loadHeader(whole, key, secret.ValueID)
}

func loadHeader(v View, key, valueID string) (string, error) {
	name := strings.TrimPrefix(key, model.DefaultProject+"/")
	value, found := LoadSecret(v, valueID)
	if !found {
		return "", model.Errorf(model.NotFound, "the secret %[1]s is not set: run muster secret set %[1]s", name)
	}
	text := strings.TrimSpace(string(value))
	if model.CheckText("", text, model.MaxCheckHeaderBytes) != nil {
		return "", model.Errorf(model.Invalid, "the secret %[1]s does not fit into a header: "+
			"run muster secret set %[1]s with one line of at most %d KiB", name, model.MaxCheckHeaderBytes>>10)
	}
	return text, nil
}

// checkSecretsToHide returns the secrets in the headers of a service's checks.
func checkSecretsToHide(v View, s *model.Service) (values model.Map) {
	for _, name := range model.SecretsOfChecks(s.Checks...) {
		if values == nil {
			values = model.Map{}
		}
		values[name], _ = CheckSecretOf(v, s, name)
	}
	return values
}
