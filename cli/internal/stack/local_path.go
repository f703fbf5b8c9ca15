package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/cli/internal/projectdir"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/volumefill"
	"github.com/muster-cloud/muster/model"
)

// largeCopyBytes is the size above which copying a bound directory needs consent.
const largeCopyBytes = 100_000_000

// LocalPath is the result of up for a local path that has a volume. Its paths are relative to the source.
type LocalPath struct {
	Source   string   `json:"source"`
	Volume   string   `json:"volume"`
	Sent     []string `json:"sent,omitempty"` // empty if all of it is copied
	SetAside []string `json:"setAside,omitempty"`
	Withheld []string `json:"withheld,omitempty"`
	Deleted  []string `json:"deleted,omitempty"` // locally; they stay in the volume
	KeptAs   string   `json:"keptAs,omitempty"`
}

func hasFill(b *compose.Bind) bool { return b.Volume != "" && b.Within == nil }

// prepareFills compares the bound paths with their volumes.
func (u *up) prepareFills(ctx context.Context) error {
	keep, keepErr := u.selectBinds("--keep-data", u.flags.keepData)
	replace, replaceErr := u.selectBinds("--replace-data", u.flags.replaceData)
	if err := cmp.Or(keepErr, replaceErr); err != nil {
		return err
	}
	u.fills = map[*compose.Bind]*volumefill.Plan{}
	for _, b := range u.project.Binds {
		if keep[b] && replace[b] {
			return exit.UsageError("--keep-data and --replace-data both name %s; choose one", b.Source)
		}
		if !hasFill(b) {
			continue
		}
		o := volumefill.Options{
			KeepData:     keep[b] || u.rememberedPath(b).KeepsData && !replace[b],
			ReplaceData:  replace[b],
			RollingOut:   u.base.Status == model.ProjectDeploying,
			Checkout:     u.checkout.ID,
			OwnsUnmarked: u.base.Checkout == nil && u.base.Source == u.input().Source,
		}
		if !u.flags.consent.answers(Question{Code: codeIgnoredFile}) {
			o.MayBeData = func(paths []string) []string { return ignoredFiles(ctx, b, paths) }
		}
		fill, err := volumefill.Prepare(ctx, u.api, b.Volume, b.Local, o)
		if err != nil {
			return u.explainConflict(b, "nothing has changed", err)
		}
		fill.Source.KeepsData = o.KeepData
		u.addFill(b, fill)
	}
	return nil
}

func ignoredFiles(ctx context.Context, b *compose.Bind, paths []string) []string {
	if b.Kind != model.BindWritableFile {
		return projectdir.Ignored(ctx, b.Local, paths)
	}
	if len(projectdir.Ignored(ctx, filepath.Dir(b.Local), []string{filepath.Base(b.Local)})) == 0 {
		return nil
	}
	return paths
}

func (u *up) addFill(b *compose.Bind, fill *volumefill.Plan) {
	u.fills[b] = fill
	u.project.Fill(b, fill.Fill, fill.Mount)
	machine, _ := os.Hostname()
	fill.Source.Source = b.Source
	fill.Source.Location = machine + ":" + projectdir.Canonical(b.Local)
	u.checkout.Paths = append(u.checkout.Paths, fill.Source)
	out := LocalPath{
		Source:   b.Source,
		Volume:   b.Volume,
		SetAside: fill.SetAside,
		Withheld: fill.Withheld,
		Deleted:  fill.Kept,
		KeptAs:   fill.KeptAs,
	}
	if !fill.First && !fill.Replaces {
		out.Sent = fill.Changed
	}
	u.result.Paths = append(u.result.Paths, out)
}

// selectBinds returns the binds that the values of a flag name, as in the Compose file or from the working directory.
func (u *up) selectBinds(flag string, paths []string) (map[*compose.Bind]bool, error) {
	selected, byPath, sources := map[*compose.Bind]bool{}, map[string]*compose.Bind{}, []string{}
	for _, b := range u.project.Binds {
		if hasFill(b) {
			byPath[b.Local] = b
			sources = append(sources, b.Source)
		}
	}
	for _, given := range paths {
		inProject, _ := u.project.Files.LocalPath(given)
		here, _ := filepath.Abs(given)
		b := cmp.Or(byPath[inProject], byPath[here])
		if b == nil || given == "" {
			return nil, exit.UsageError("%s: %s is not a local path with a volume of its own; the project has %s", flag,
				output.Quote(given), cmp.Or(strings.Join(sources, ", "), "none"))
		}
		selected[b] = true
	}
	return selected, nil
}

func (u *up) rememberedPath(b *compose.Bind) model.CheckoutPath {
	for _, p := range cmp.Or(u.base.Checkout, &model.Checkout{}).Paths {
		if p.Source == b.Source {
			return p
		}
	}
	return model.CheckoutPath{}
}

// nameFiles lists paths below the source of a bind.
func nameFiles(b *compose.Bind, paths []string) string {
	var names []string
	for _, name := range paths {
		names = append(names, path.Join(b.Source, name))
	}
	return output.FormatPaths(names)
}

// explainConflict adds the two ways out to a conflict, and returns other errors as they are.
func (u *up) explainConflict(b *compose.Bind, outcome string, err error) error {
	conflict, ok := errors.AsType[*volumefill.Conflict](err)
	if !ok {
		return err
	}
	origin := ""
	if from := u.base.Source; from != "" && from != u.input().Source {
		origin = fmt.Sprintf(". %s was deployed from %s; -p chooses another project", u.result.Project, from)
	}
	return model.Errorf(model.Conflict, "%s: services have written to the volume %s, and the local changes of %s "+
		"would overwrite their data or mix with it. --keep-data %s keeps the live data; --replace-data %[4]s sets "+
		"all of it aside, and uses the local copy; muster cp sends a single file%s",
		outcome, b.Volume, nameFiles(b, conflict.Paths), b.Source, origin)
}

// checkFills fails if a node has refused changes, because a service wrote between the plan and its stop.
func (u *up) checkFills(ctx context.Context) (err error) {
	for b, fill := range u.fills {
		if refusal := fill.CheckApplied(ctx); model.CodeOf(refusal) == model.Conflict {
			err = errors.Join(err, u.explainConflict(b, "the services run without the changes of "+b.Source, refusal))
		} else if refusal != nil {
			u.Notify("warning: muster up --plan shows whether the changes of %s have arrived; %v", b.Source, refusal)
		}
	}
	return err
}

func (u *up) pathQuestions() (all []Question) {
	for _, b := range u.project.Binds {
		fill := cmp.Or(u.fills[b], &volumefill.Plan{})
		if fill.Bytes > largeCopyBytes {
			size := output.FormatSize(fill.Bytes)
			all = append(all, Question{codeLargeCopy, size + " of " + b.Source + " would be copied to the cluster"})
		}
		if len(fill.Doubtful) > 0 && !fill.Source.KeepsData {
			all = append(all, Question{codeIgnoredFile, fmt.Sprintf("git ignores %s, which may be data, and would be "+
				"put beside the live data (--keep-data %s avoids that)", nameFiles(b, fill.Doubtful), b.Source)})
		}
	}
	return all
}

// warnOfReplacedPaths warns if a local path was replaced while its services were stopped. They keep the live data.
func (u *up) warnOfReplacedPaths(plan *model.ProjectPlan) {
	moved := u.base.Source != u.input().Source
	paused := u.base.Status == model.ProjectStopped || u.base.Status == model.ProjectDegraded
	if u.base.Status != model.ProjectRemoved && (moved || !paused) {
		return
	}
	for _, b := range u.project.Binds {
		fill := u.fills[b]
		// Instructions start afresh by down -v and rm -r.
		wiped := u.flags.AsCompose && u.base.Status == model.ProjectRemoved && len(u.base.Volumes) == 0
		if entries, _ := os.ReadDir(b.Local); wiped && fill != nil && !fill.First && !fill.Replaces &&
			b.Kind == model.BindVolume && len(entries) == 0 {
			plan.Warnings = append(plan.Warnings, model.Warning{
				Code: model.WarnDirectoryReplaced,
				Message: fmt.Sprintf("%s is missing or empty here, but the services continue with the data in the "+
					"volume %s", b.Source, b.Volume),
				Avoid:       "run muster compose down and muster volume remove " + b.Volume,
				Acknowledge: "do nothing",
			})
		} else if fill != nil && fill.WasReplaced(u.rememberedPath(b)) {
			plan.Warnings = append(plan.Warnings, model.Warning{
				Code: model.WarnDirectoryReplaced,
				Message: fmt.Sprintf("%s was replaced since the last muster up, but the services continue with what "+
					"they have written to the volume %s", b.Source, b.Volume),
				Avoid:       "run muster up --replace-data " + b.Source,
				Acknowledge: "do nothing",
			})
		}
	}
}

// bindRows says what each local path becomes. Without changes, it only says where the live copies are.
func (u *up) bindRows(changed bool) (rows []row) {
	for _, b := range u.project.Binds {
		fill, mark := u.fills[b], "="
		if !b.Remembered {
			mark = "+"
		} else if fill != nil && len(fill.Changed) > 0 {
			mark = "~"
		}
		switch {
		case b.Within != nil:
			rows = append(rows, row{mark, b.Source, "is a part of " + b.Within.Source})
		case fill != nil:
			rows = append(rows, row{mark, b.Source, "is not the live data; to get that: " + exportCommand(b)})
			for _, detail := range describeFill(b, fill) {
				rows = append(rows, row{" ", "", "  " + detail})
			}
		case changed:
			rows = append(rows, row{strings.Replace(mark, "=", " ", 1), b.Source, "read-only, a part of each release"})
		}
	}
	return rows
}

func exportCommand(b *compose.Bind) string { return "muster volume export " + b.Volume + " DIRECTORY" }

func describeFill(b *compose.Bind, fill *volumefill.Plan) (lines []string) {
	list := func(text string, paths []string) {
		if len(paths) > 0 {
			lines = append(lines, text+": "+nameFiles(b, paths))
		}
	}
	if !fill.First && !fill.Replaces {
		list("to copy", fill.Changed)
	} else if fill.Bytes > 0 {
		lines = append(lines, output.FormatSize(fill.Bytes)+" to copy")
	}
	if fill.Replaces {
		lines = append(lines, "replaces everything that the services have written there, while they are stopped")
		list("missing here, and so removed", fill.Dropped)
	}
	if fill.KeptAs != "" {
		lines = append(lines, "the former data is kept as the volume "+fill.KeptAs)
	} else if fill.Replaces || len(fill.SetAside) > 0 {
		lines = append(lines, "the former files are kept; to get them: "+exportCommand(b)+" --kept")
	}
	list("withheld, because of --keep-data", fill.Withheld)
	if fill.Source.KeepsData {
		list("ignored by git, and sent only with --acknowledge "+codeIgnoredFile, fill.Doubtful)
	}
	list("different in the live data, and left so", fill.Edited)
	list("deleted here, and kept there", fill.Kept)
	list("the modes from another checkout stay", fill.OtherModes)
	list("devices, pipes and sockets are skipped", fill.Skipped)
	return lines
}
