package appstate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// The tags of jobs and of applied projects.
const (
	Scheduled      state.Tag = "next/"    // jobs, by their next time
	WithVolumes    state.Tag = "volumes"  // jobs
	Unconfined     state.Tag = "old"      // jobs without an app that are older than model.ConfinedDefaults
	Removed        state.Tag = "removed"  // projects, from the beginning of their removal
	Undoing        state.Tag = "undoing"  // projects, from the beginning of an undo until they are no longer DEPLOYING
	LacksUndoPoint state.Tag = "unsaved"  // projects that are FAILED after the backup before their update has failed
	Broken         state.Tag = "broken"   // projects with a BrokenVersion that are not STOPPED
	PinsForUndo    state.Tag = "undo/"    // projects, by the volumes and the values of secrets of their undo points
	CopiesPath     state.Tag = "path/"    // projects, by location and identity of their checkout and local paths
	InPlace        state.Tag = "in-place" // projects that have mounted a local path in place
)

func jobTags(o *model.Object) (tags []state.Tag) {
	add := func(applies bool, tag state.Tag) {
		if applies {
			tags = append(tags, tag)
		}
	}
	j := Jobs.Decode(o)
	add(j.AppID != "", state.OfOwner.Is(string(j.AppID)))
	add(len(j.Volumes) > 0, WithVolumes)
	add(j.App == "" && j.DefaultsVersion < model.ConfinedDefaults, Unconfined)
	if j.NextAt != nil {
		add(true, Scheduled.Is(fmt.Sprintf("%020d", j.NextAt.UnixMicro())))
	}
	return tags
}

func projectTags(o *model.Object) (tags []state.Tag) {
	add := func(applies bool, tag state.Tag) {
		if applies {
			tags = append(tags, tag)
		}
	}
	p := state.Projects.Decode(o)
	applied := cmp.Or(p.Applied, &model.AppliedProject{})
	add(applied.Status == model.ProjectRemoved || applied.Status == model.ProjectRemoving, Removed)
	add(applied.Undo != nil && (applied.Undo.EndedAt == nil || applied.Status == model.ProjectDeploying), Undoing)
	hasFailedPoint := len(applied.UndoPoints) > 0 && applied.UndoPoints[0].Status == model.JobFailed
	add(hasFailedPoint && applied.Status == model.ProjectFailed, LacksUndoPoint)
	add(applied.BrokenVersion > 0 && applied.Status != model.ProjectStopped, Broken)
	for _, name := range pinnedNames(applied) {
		add(true, PinsForUndo.Is(name))
	}
	add(slices.ContainsFunc(applied.Binds, func(b model.Bind) bool { return b.Kind == model.BindInPlace }), InPlace)
	checkout := cmp.Or(applied.Checkout, &model.Checkout{})
	add(checkout.ID != "" && len(checkout.Paths) > 0, CopiesPath.Is(checkout.ID))
	for _, path := range checkout.Paths {
		add(path.Location != "", CopiesPath.Is(path.Location))
		add(path.Identity != "", CopiesPath.Is(path.Identity))
	}
	return tags
}
