package plans

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/updates/history"
	"github.com/muster-cloud/muster/server/resources/catalog"
)

// File is what a request adds to its input if the server has translated that from a Compose file.
type File struct {
	// Text and Variables are stored with the version.
	Text      string            `json:"text"`
	Variables map[string]string `json:"variables,omitempty"`
	// Encrypted is stored in the commit of the version, so a request that is refused, repeated or only rehearsed leaves
	// the variables of the project as they are. It may be nil.
	Encrypted *catalog.VariableChange `json:"encrypted,omitempty"`
	// Warnings are those that only the translation can find.
	Warnings []model.Warning `json:"warnings,omitempty"`
}

// takeFile gives a target its file, which may be nil, and the values that its variables will have.
func (r *Area) takeFile(t *Target, file *File) error {
	if file != nil {
		t.file = &history.File{Text: file.Text, Variables: file.Variables}
		t.encrypted = file.Encrypted
		t.warnings = append(t.warnings, file.Warnings...)
	}
	if t.encrypted == nil {
		return t.pinVariables(r.core.View())
	}
	return r.core.Commits.TryRequired(func(v View, w *Writes) error {
		if err := t.encrypted.CheckCurrent(v, t.Name); err != nil {
			return err
		}
		if err := t.encrypted.Write(v, w, t.Name); err != nil {
			return err
		}
		w.Require(func(v View, _ *Writes) error { return t.pinVariables(v) })
		return nil
	})
}
