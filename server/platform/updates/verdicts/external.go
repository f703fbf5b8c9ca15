package verdicts

import (
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/health/externaluse"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

// findExcuse returns a use whose outage explains the errors of an app that were first seen at a time, or nil.
func findExcuse(domains *hosts.Area, app *model.App, uses []externaluse.Use, errorsSince time.Time) *externaluse.Use {
	for _, use := range uses {
		if use.Excuses(errorsSince, domains.ServedWellAt(app.ID)) {
			return &use
		}
	}
	return nil
}

// describeExcuse returns a clause such as "the external service db is down".
func describeExcuse(use *externaluse.Use) string {
	if use.IsSilent {
		return use.Label + " does not answer"
	}
	return use.Label + " is down"
}
