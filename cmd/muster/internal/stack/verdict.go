package stack

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// maxSuspects limits the changed apps whose logs are printed for a page that fails.
const maxSuspects = 2

// awaitVerdict fails if --wait is set, and the server finds that the version has broken a front page.
func (u *up) awaitVerdict(ctx context.Context, deadline time.Time) error {
	if !u.flags.wait.Wanted {
		return nil
	}
	name := u.result.Project
	waiting, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	state, err := await.Verdict(waiting, u.api, name, u.state, func(reason string) {
		printLine(u.Std.Err, "waiting: %s", u.project.HideSecrets(reason))
	})
	if err != nil {
		return err
	}
	u.state = state
	if !state.Verdict.Is(model.VersionBroken) {
		return nil
	}
	printLine(u.Std.Err, "%s", u.project.HideSecrets(state.Verdict.Reason))
	for _, app := range lastOf(u.changedApps(), maxSuspects) {
		id := model.AppID(model.AppPath(name, app))
		lines, replica := readLogEnd(ctx, u.api, id, plannedRelease(u.result.Plan, app))
		printLogEnd(u.Std.Err, replica+" | ", u.project.HideSecrets(lines), shownLogLines)
	}
	state = describe.WithoutUndoneVersion(ctx, u.api, name, state)
	return &exit.WaitError{Text: fmt.Sprintf("version %d of %s is broken; %s", state.Version, name,
		output.RollbackAdvice(name, u.withUsefulUndo(state), u.describeOutage(ctx)))}
}

// changedApps returns those that the plan gives a changed release, each after its dependencies.
func (u *up) changedApps() (names []string) {
	for _, a := range u.result.Plan.Apps {
		if a.Action != model.ActionRerun && plannedRelease(u.result.Plan, a.Name) > 0 {
			names = append(names, a.Name)
		}
	}
	return names
}

func lastOf(names []string, count int) []string { return names[max(len(names)-count, 0):] }

// noteVerdict says which page the verdict on an update leaves in doubt.
func (u *up) noteVerdict() {
	if u.flags.wait.Wanted && u.isUpdate() && u.state.Version != u.base.Version && u.state.Verdict != nil {
		u.notePage(u.state.Verdict.Reason)
	}
}

// notePage prints a note once. The rollout of an app and the verdict can have the same.
func (u *up) notePage(note string) {
	if note != "" && !slices.Contains(u.pageNotes, note) {
		u.pageNotes = append(u.pageNotes, note)
		printLine(u.Std.Err, "note: %s", note)
	}
}
