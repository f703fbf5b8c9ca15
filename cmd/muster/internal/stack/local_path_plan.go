package stack

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// refuseReplacedPath returns CONFLICT if the user has deleted or restored a local path while its services were stopped,
// as instructions do to start afresh or to return to a backup. The services would continue with the live data instead.
//
// Only the checkout that has deployed last can tell. The server then records the path anew, so up asks only once.
func (u *up) refuseReplacedPath(ctx context.Context, b *compose.Bind, fill *volumefill.Plan) error {
	before := u.rememberedPath(b)
	isLastCheckout := before.Source != "" && u.base.Checkout.ID == u.checkout.ID
	if !isLastCheckout || !u.startsAnew(b) || leavesPlace(b) {
		return nil
	}
	var event, replacement string
	switch {
	case fill.LacksData() && before.ChangedAt != "":
		event, replacement = "deleted or emptied", "starts without data, once the path exists and is empty"
	case fill.WasRestored(before) && !isTrackedFile(ctx, b):
		event, replacement = "replaced", "uses the local copy"
	default:
		return nil
	}
	return model.Errorf(model.Conflict, "nothing has changed: %s was %s since the last muster up, but the services "+
		"would continue with the live data in the volume %s. --keep-data %[1]s keeps the live data; "+
		"--replace-data %[1]s sets all of it aside, and %[4]s", b.Source, event, b.Volume, replacement)
}

// isTrackedFile reports whether the source of a bind mount is a single file that git tracks.
func isTrackedFile(ctx context.Context, b *compose.Bind) bool {
	return projectdir.TrackedBelow(ctx, filepath.Dir(b.Local))[filepath.Base(b.Local)]
}

// warnOfReplacedPaths warns of the paths that may have been deleted or restored, although refuseReplacedPath has no
// proof of that. The services keep the live data.
func (u *up) warnOfReplacedPaths(plan *model.ProjectPlan) {
	u.omitLeftPlaces(plan)
	if u.base.Status != model.ProjectRemoved && u.base.Source != u.input().Source {
		return // another checkout never had the data
	}
	for _, b := range u.project.Binds {
		fill := u.fills[b]
		if fill == nil || fill.Source.KeepsData || !u.startsAnew(b) {
			continue
		}
		w := model.Warning{Code: model.WarnDirectoryReplaced}
		w.Avoid = "run muster up --replace-data " + b.Source + ", which sets that data aside"
		switch {
		case fill.LacksData():
			w.Message = fmt.Sprintf("%s is missing or empty here, but the services continue with the data in the "+
				"volume %s", b.Source, b.Volume)
			w.Avoid = "create it if it is missing, and " + w.Avoid
		case fill.WasReplaced(u.rememberedPath(b)):
			w.Message = fmt.Sprintf("%s was replaced since the last muster up, but the services continue with what "+
				"they have written to the volume %s", b.Source, b.Volume)
		default:
			continue
		}
		plan.Warnings = append(plan.Warnings, w)
	}
}

// startsAnew reports whether none of the services that write to a path goes on running.
func (u *up) startsAnew(b *compose.Bind) bool {
	return !slices.ContainsFunc(b.Users(), func(s *compose.Service) bool {
		return slices.Contains(b.Writers(), s.App.Name) && u.paths.isRunning(s.App.Name) && !s.Recreate
	})
}

// bindRows says what each local path becomes. Without changes, it only says where the live data is.
func (u *up) bindRows(changed bool) (rows []row) {
	for _, b := range u.project.Binds {
		fill, mark := u.fills[b], "="
		if !b.Remembered {
			mark = "+"
		} else if fill != nil && fill.HasChanges() {
			mark = "~"
		}
		hasDetails := fill != nil && len(u.describeFill(b, fill)) > 0
		switch {
		case u.isBrief() && mark == "=" && !hasDetails && !isInPlace(b):
		case isInPlace(b):
			rows = append(rows, row{mark, b.Source, "is the live data, in place"})
		case b.Within != nil:
			rows = append(rows, row{mark, b.Source, "is a part of " + b.Within.Source})
		case fill != nil:
			rows = append(rows, row{mark, b.Source, "is not the live data; to get that: " + exportCommand(b)})
			for _, detail := range u.describeFill(b, fill) {
				rows = append(rows, row{" ", "", "  " + detail})
			}
		case changed:
			rows = append(rows, row{strings.Replace(mark, "=", " ", 1), b.Source, "read-only, a part of each release"})
		}
	}
	if changed && !u.isBrief() && u.paths.advice != "" {
		rows = append(rows, row{" ", "", u.paths.advice})
	}
	return append(rows, u.inPlaceRows()...)
}

func exportCommand(b *compose.Bind) string { return localpath.ExportCommand(b.Volume) }

func (u *up) describeFill(b *compose.Bind, fill *volumefill.Plan) (lines []string) {
	list := func(text string, paths []string) {
		if len(paths) > 0 {
			lines = append(lines, text+": "+nameFiles(b, paths))
		}
	}
	if !fill.First && !fill.Replaces {
		list("to copy", fill.Changed)
	} else if fill.Bytes > 0 {
		lines = append(lines, phrase.Size(fill.Bytes)+" to copy")
	}
	list("deleted here, and removed from the live data", fill.Removed)
	if fill.Replaces {
		lines = append(lines, "replaces everything that the services have written there, while they are stopped")
		list("missing here, and so removed", fill.Dropped)
	}
	if fill.KeptAs != "" {
		lines = append(lines, "the previous data is kept as the volume "+fill.KeptAs)
	} else if fill.Replaces || len(fill.SetAside) > 0 {
		lines = append(lines, "the previous files are kept; to get them: "+exportCommand(b)+" --kept")
	}
	list("withheld, because of --keep-data", fill.Withheld)
	if fill.Source.KeepsData {
		list("ignored by git, and sent only with --acknowledge "+codeIgnoredFile, fill.Doubtful)
	}
	list("different in the live data, and left unchanged", fill.Edited)
	list("deleted here, and kept in the live data", fill.Kept)
	if len(fill.Kept) > 0 {
		lines = append(lines, u.adviseOnDeletedFiles(b))
	}
	list("the modes from another checkout stay", fill.OtherModes)
	list("devices, pipes and sockets are skipped", fill.Skipped)
	return lines
}

func (u *up) adviseOnDeletedFiles(b *compose.Bind) string {
	if pruned, _ := u.selectBinds("--prune-files", u.flags.pruneFiles); pruned[b] { // prepareFills has checked it
		return "services may need these, or their node cannot remove files; remove them with muster exec"
	}
	return "to set these aside too: " + output.QuoteCommand([]string{"--prune-files", b.Source})
}
