package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Draft is an explanation in the making.
type Draft struct{ *model.Why }

// Answer is a draft with the explainer that writes it.
type Answer struct {
	Explainer
	Draft
}

// Begin starts the explanation of an object.
func (e Explainer) Begin(kind model.ChangeKind, id, name string, v model.Verdict) Answer {
	return Answer{e, Draft{&model.Why{
		Verdict: v, Kind: kind, ID: id, Name: name, LogID: id, CauseID: id, Until: e.Until,
		Because: []string{}, Remedies: []*model.Remedy{}, Problems: []*model.Why{}, Notices: []*model.Why{},
	}}}
}

// AddReason adds a line to Because.
func (w Draft) AddReason(format string, args ...any) {
	w.Because = append(w.Because, strings.TrimSuffix(fmt.Sprintf(format, args...), ": "))
}

// NoteOutputs records output of programs that the explanation may quote.
func (w Draft) NoteOutputs(outputs ...string) {
	for _, output := range outputs {
		if output != "" {
			w.Outputs = append(w.Outputs, output)
		}
	}
}

// Advise adds a remedy. Its text may have one %s for the command.
func (w Draft) Advise(r model.Remedy) {
	r.Text = strings.Replace(r.Text, "%s", r.Command, 1)
	if !slices.ContainsFunc(w.Remedies, func(o *model.Remedy) bool { return o.Text == r.Text }) {
		w.Remedies = append(w.Remedies, &r)
	}
}

// LookAt advises to explain another object.
func (w Draft) LookAt(text, id, name string) {
	w.Advise(model.Remedy{Title: "Look at " + name, Text: text, Command: "muster why " + id, Object: id})
}

// WithoutRepetitions returns the explanation with each cause stated once. Replicas and dependents quote the same one.
func (w Draft) WithoutRepetitions() *model.Why {
	var causes phrase.Causes
	lines := []string{}
	for _, line := range w.Because {
		if short := causes.Shorten(line); short != "" {
			lines = append(lines, short)
		}
	}
	w.Because = lines
	return w.Why
}

// LookAtOwner advises to explain an owner.
func (w Draft) LookAtOwner(id model.OwnerID, path string) {
	w.Advise(model.Remedy{
		Title:   "Look at " + path,
		Text:    "see %s",
		Command: "muster why " + path,
		Object:  string(id),
	})
}

// HasSaid reports whether one of the reasons contains a text.
func (w Draft) HasSaid(text string) bool {
	return slices.ContainsFunc(w.Because, func(line string) bool { return strings.Contains(line, text) })
}
