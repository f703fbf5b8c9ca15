package catalog

import (
	"crypto/sha256"
	"encoding/base32"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

// SecretKeysOf returns the keys of the secrets of a project, whose name is in lower case.
func SecretKeysOf(v View, project string) (keys []string) {
	for key := range secrets.Under(v, project+"/") {
		keys = append(keys, key)
	}
	return keys
}

// CopySecret gives a copy the secret with a key under a name, unless it has that. formerID, which may be empty, is the
// value to prefer if the secret has changed since the copy's backups.
func CopySecret(w *Writes, o *model.ProjectCopy, key, name, formerID string) {
	w.Require(func(v View, w *Writes) (err error) {
		s := base.ValueOrZero(secrets.Get(v, key))
		value, found := base.LoadSecret(v, s.ValueID)
		if former, kept := base.LoadSecret(v, formerID); kept && o.DataAt != nil && s.UpdatedAt.After(*o.DataAt) {
			value, found = former, true
		}
		s.Project, s.Name = o.Name, name
		if !found || secrets.Get(v, s.key()) != nil { // the deployment reports a missing one
			return nil
		}
		if s.ValueID, err = storeValue(w, s.key(), value, "stored for the secret "+s.Path()); err != nil {
			return err
		}
		return secrets.Put(w, s.key(), &s, nil, "copied from "+key)
	})
}

// CopyValue gives a copy a value of a variable of its original, and returns its id there, which is the same each time.
// It returns other ids as they are.
func CopyValue(v View, w *Writes, o *model.ProjectCopy, id string) string {
	project, name := base.VariableOf(v, id)
	value, found := base.LoadSecret(v, id)
	if project != o.CopyOf || !found {
		return id
	}
	key, sum := variableKey(o.Name, name), sha256.Sum256([]byte(o.Name+"/"+id))
	own := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))[:len(id)]
	w.Require(func(v View, w *Writes) error {
		if base.SecretValues.Get(v, own) != nil {
			return nil
		}
		return base.SecretValues.Put(w, own, &base.SecretValue{Variable: key}, value, "stored for the variable "+key)
	})
	return own
}

// CopyVariable is CopyValue that also makes the value the present one of its variable in the copy.
func CopyVariable(v View, w *Writes, o *model.ProjectCopy, id string) string {
	own := CopyValue(v, w, o, id)
	if own == id {
		return id
	}
	_, name := base.VariableOf(v, id)
	value, _ := base.LoadSecret(v, id)
	copied := &Variable{ValueID: own, ProjectVariable: model.ProjectVariable{
		Name:      name,
		Empty:     len(value) == 0,
		UpdatedAt: o.CreatedAt,
		UpdatedBy: o.Actor,
	}}
	w.Require(func(v View, w *Writes) error {
		key := variableKey(o.Name, name)
		if base.ValueOrZero(variables.Get(v, key)).ValueID == own {
			return nil
		}
		return variables.Put(w, key, copied, nil, "copied from "+o.CopyOf)
	})
	return own
}

// DeleteValuesOf deletes the secrets and the variables of a copy, with their values.
func DeleteValuesOf(v View, w *Writes, o *model.ProjectCopy, reason string) {
	for _, key := range SecretKeysOf(v, o.Name) {
		secrets.Delete(v, w, key, reason)
	}
	for name := range VariablesOf(v, o.Name) {
		variables.Delete(v, w, variableKey(o.Name, name), reason)
	}
	for id, value := range base.SecretValues.From(v, "") {
		if strings.HasPrefix(value.Secret, o.Name+"/") || strings.HasPrefix(value.Variable, o.Name+"/") {
			base.SecretValues.Delete(v, w, id, reason)
		}
	}
}
