// Package entryfilter reads the annotations by which commands, templates and URLs filter the discovery feed. It leaves
// their limits to model.RegistrationFilter.Normalise.
package entryfilter

import (
	"strings"

	"github.com/muster-cloud/muster/model"
)

// AddAnnotations makes a filter require annotations that are written as KEY=VALUE. INVALID: a text has another form,
// or repeats a key.
func AddAnnotations(filter *model.RegistrationFilter, texts ...string) error {
	for _, text := range texts {
		if filter.Annotations == nil {
			filter.Annotations = &model.Map{}
		}
		required := *filter.Annotations
		key, value, isPair := strings.Cut(text, "=")
		if _, isRepeated := required[key]; isRepeated || !isPair || key == "" {
			return model.InvalidField("annotation", "cannot filter by %.80q; write KEY=VALUE, each key once", text)
		}
		required[key] = value
	}
	return nil
}
