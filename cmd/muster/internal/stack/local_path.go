package stack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/localpath"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/internal/volume/filemeta"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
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
	Removed  []string `json:"removed,omitempty"` // deleted locally; they leave the volume
	Deleted  []string `json:"deleted,omitempty"` // locally; they stay in the volume
	KeptAs   string   `json:"keptAs,omitempty"`
}

func hasFill(b *compose.Bind) bool { return b.Volume != "" && b.Within == nil }

// pathState is what one run of up has found out about its local paths.
type pathState struct {
	running   []string     // the apps that may write
	node      *client.Node // that has the paths in place; nil for none
	advice    string       // on --in-place
	stopped   []string     // the apps that this run has stopped for a copy
	questions []model.Warning
}

func (s *pathState) isRunning(app string) bool { return slices.Contains(s.running, app) }

// pathChoices has the binds that each flag names.
type pathChoices struct{ keep, replace, prune map[*compose.Bind]bool }

func (u *up) readPathChoices() (c pathChoices, err error) {
	if c.keep, err = u.selectBinds("--keep-data", u.flags.keepData); err != nil {
		return c, err
	}
	if c.replace, err = u.selectBinds("--replace-data", u.flags.replaceData); err != nil {
		return c, err
	}
	for b := range c.keep {
		if c.replace[b] {
			return c, exit.UsageError("--keep-data and --replace-data both name %s; choose one", b.Source)
		}
	}
	c.prune, err = u.selectBinds("--prune-files", u.flags.pruneFiles)
	return c, err
}

// prepareFills compares the bound paths with their volumes, and checks those that are in place.
func (u *up) prepareFills(ctx context.Context) error {
	choices, err := u.readPathChoices()
	if err != nil {
		return err
	}
	steps := []func(context.Context) error{u.awaitRemovedVolumes, u.readRunningApps, u.prepareInPlace, u.stopWritersInPlace}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	u.fills = map[*compose.Bind]*volumefill.Plan{}
	for _, b := range u.bindsThat(hasFill) {
		if err := u.prepareFill(ctx, b, choices); err != nil {
			return err
		}
	}
	for _, b := range u.project.Binds {
		if b.Kind == model.BindFiles {
			_, at := localpath.FindLastChange(b.Local)
			u.rememberPath(model.CheckoutPath{Source: b.Source, ChangedAt: at.Format(time.RFC3339Nano)})
		}
	}
	if len(u.fills) > 0 && u.flags.inPlace.value == nil {
		u.paths.advice = localpath.InPlaceAdvice(ctx, u.api)
	}
	return nil
}

func (u *up) prepareFill(ctx context.Context, b *compose.Bind, c pathChoices) error {
	keepsAsBefore := u.rememberedPath(b).KeepsData && !c.replace[b]
	o := volumefill.Options{
		KeepData:     c.keep[b] || keepsAsBefore,
		ReplaceData:  c.replace[b],
		Prune:        c.prune[b],
		RollingOut:   u.base.Status == model.ProjectDeploying,
		Checkout:     u.checkout.ID,
		OwnsUnmarked: u.base.Checkout == nil && u.base.Source == u.input().Source,
		Tracked:      projectdir.TrackedBelow(ctx, b.Local),
		DeletedInGit: func(deleted map[string]bool) []string { return projectdir.OnceTracked(ctx, b.Local, deleted) },
	}
	if !u.isAnswered(model.Warning{Code: codeIgnoredFile}) {
		o.MayBeData = func(paths []string) []string { return ignoredFiles(ctx, b, paths) }
	}
	fill, err := volumefill.Prepare(ctx, u.api, b.Volume, b.Local, o)
	if err != nil {
		return u.explainConflict(b, "nothing has changed", err)
	}
	if isAnswered := c.keep[b] || c.prune[b]; !isAnswered {
		if err := u.refuseReplacedPath(ctx, b, fill); err != nil {
			return err
		}
	}
	fill.Source.KeepsData = o.KeepData
	u.addFill(b, fill)
	return nil
}

func (u *up) rememberPath(p model.CheckoutPath) { u.checkout.Paths = append(u.checkout.Paths, p) }

func locate(b *compose.Bind) string {
	machine, _ := os.Hostname()
	return machine + ":" + compose.ResolveLinks(b.Local)
}

func describeInPlace(b *compose.Bind) model.CheckoutPath {
	return model.CheckoutPath{Source: b.Source, Location: locate(b), Identity: filemeta.Identity(b.Local)}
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
	fill.Source.Source = b.Source
	fill.Source.Location = locate(b)
	u.rememberPath(fill.Source)
	out := LocalPath{
		Source:   b.Source,
		Volume:   b.Volume,
		SetAside: fill.SetAside,
		Withheld: fill.Withheld,
		Removed:  fill.Removed,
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
			return nil, exit.UsageError("%s: %s is not a relative bind mount with a volume of its own; "+
				"the project has %s", flag,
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
		"all of it aside, and uses the local copy%s",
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

func (u *up) pathQuestions() []model.Warning {
	all := slices.Clone(u.paths.questions)
	for _, b := range u.project.Binds {
		fill := cmp.Or(u.fills[b], &volumefill.Plan{})
		if fill.Bytes > largeCopyBytes && !leavesPlace(b) {
			all = append(all, model.Warning{
				Code:    codeLargeCopy,
				Message: phrase.Size(fill.Bytes) + " of " + b.Source + " would be copied to the cluster",
			})
		}
		if len(fill.Doubtful) > 0 && !fill.Source.KeepsData {
			all = append(all, model.Warning{
				Code: codeIgnoredFile,
				Message: "git ignores " + nameFiles(b, fill.Doubtful) +
					", which may be data, and would be put beside the live data",
				Avoid: "add --keep-data " + b.Source,
			})
		}
	}
	return all
}
