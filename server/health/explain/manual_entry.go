package explain

import (
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// ServiceWarnings names the checks of a service that do something else than they seem to, the maintenances that
// have taken it in, and the entries that neither a failure nor a maintenance withdraws.
func (e Explainer) ServiceWarnings(service *model.Service) (warnings []model.Warning) {
	if service.Gone() {
		return nil
	}
	warnings = append(e.warnOfChecks(service), MaintenanceWarnings(e.View, service)...)
	for _, entry := range e.Facts.ManualEntries(service) {
		effect, removal := describeManualEntry(entry)
		warnings = append(warnings, model.Warning{
			Code:        model.WarnManualEntry,
			Message:     effect,
			Avoid:       "run " + removal,
			Acknowledge: "leave that entry out of --register",
		})
	}
	return warnings
}

func (w Answer) explainManualEntries(service *model.Service) {
	for _, entry := range w.Facts.ManualEntries(service) {
		effect, removal := describeManualEntry(entry)
		w.AddReason("%s", effect)
		w.Advise(model.Remedy{Title: "Remove the manual entry", Text: "let the checks decide: %s", Command: removal})
	}
}

// describeManualEntry returns the effect of a manual entry, and the command that removes it.
func describeManualEntry(entry model.Registration) (effect, removal string) {
	name := strings.Join([]string{entry.Cluster, entry.Protocol, entry.Service, entry.Address}, " ")
	removal = "muster registration remove " + name
	if entry.Port != nil {
		removal += fmt.Sprint(" --port ", *entry.Port)
	}
	return "the entry " + name + " was also added by hand, so it stays in the feed during failures and maintenance", removal
}
