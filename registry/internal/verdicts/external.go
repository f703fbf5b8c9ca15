package verdicts

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/externaluse"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/projects"
)

// longestCheckWait limits the time for which a verdict waits for the checks of an external service.
const longestCheckWait = 2 * time.Minute

// findExcuse returns a use whose outage explains errors that were first seen at a time, or nil.
func findExcuse(uses []externaluse.Use, errorsSince time.Time) *externaluse.Use {
	if k := slices.IndexFunc(uses, func(use externaluse.Use) bool { return use.Excuses(errorsSince) }); k >= 0 {
		return &uses[k]
	}
	return nil
}

// timeForChecks returns how long errors must last before they count. Visitors can meet the outage of an external
// service before its checks do.
func timeForChecks(uses []externaluse.Use) (longest time.Duration) {
	for _, use := range uses {
		longest = max(longest, use.TimeToNotice)
	}
	return min(longest, longestCheckWait)
}

// isInterrupted reports whether an external service behind a domain of a latest version has gone down during the
// version's watch, or before it.
func isInterrupted(v View, index *externaluse.Index, version model.ProjectVersion) bool {
	if version.Visitors.Until.IsZero() || isOpen(version) {
		return false
	}
	interrupts := func(use externaluse.Use) bool { return use.IsDown && use.NoticedAt.Before(version.Visitors.Until) }
	return slices.ContainsFunc(projects.MembersOf(v, version.Project), func(app *model.App) bool {
		return len(hosts.Of(v, app.ID)) > 0 && slices.ContainsFunc(index.Behind(app), interrupts)
	})
}
