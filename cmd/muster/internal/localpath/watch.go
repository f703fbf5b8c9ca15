package localpath

import (
	"cmp"
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/cmd/muster/internal/projectdir"
	"github.com/muster-cloud/muster/internal/volume/filemeta"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// Options say what a command knows of the service in which it runs. The zero value works for a replica.
type Options struct {
	App model.AppID // default: that of the replica
	// Dir is the directory of the project; default: that of the last deployment, if it is on this machine.
	Dir string
	// Mounted has the absolute local paths that the Compose files give the service, by their targets; default unknown.
	Mounted map[string]string
	// Fresh says that the service has just got the local files.
	Fresh bool
	// Command is about to run; default: none, as for a copy.
	Command Command
}

// watch is one call of Watch.
type watch struct {
	Options
	cli     *kit.CLI
	api     *client.Client
	service *client.Service
	app     *client.App
	applied *model.AppliedProject
	binds   []model.Bind                    // whose volumes the service mounts
	before  map[string]*volumefill.Snapshot // by volume; nil if its node cannot tell
}

// Watch surrounds a command in a service, which may be nil. It names a local file of which the command would see an
// outdated copy. finish names the local paths whose copies have changed meanwhile.
//
// CONFLICT: the command line names such a file, and the user has not accepted that. Watch refuses no other command,
// because a checkout often has edits that are not meant to be deployed yet.
func Watch(
	ctx context.Context, cli *kit.CLI, api *client.Client, s *client.Service, o Options,
) (finish func(), _ error) {
	w := &watch{Options: o, cli: cli, api: api, service: s}
	starting, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if !w.readProject(starting) {
		return func() {}, nil
	}
	w.before = map[string]*volumefill.Snapshot{}
	for _, b := range w.binds {
		w.before[b.Volume], _ = volumefill.TakeSnapshot(starting, api, b.Volume)
	}
	if err := w.refuseUnsentFiles(ctx, o.Command); err != nil {
		return nil, err
	}
	if name := w.findOutdated(starting); name != "" {
		cli.Notify("note: the command sees a copy that lacks the local change of %s: send it with %s",
			output.OneLine(name), w.restartCommand())
	}
	return func() { w.noteWrites(ctx) }, nil
}

// restartCommand returns the command that sends the local files. It names the project, unless the directory has that
// name, so that a command for staging never leads to a restart of production.
func (w *watch) restartCommand() string {
	if filepath.Base(w.Dir) == w.app.Project {
		return "muster compose restart " + w.app.Name
	}
	return "muster compose -p " + w.app.Project + " restart " + w.app.Name
}

// readProject reports whether the service may have copies of local paths.
func (w *watch) readProject(ctx context.Context) bool {
	s := w.service
	if s == nil || len(s.Runtime.VolumeFills)+len(s.Runtime.MountFiles)+len(w.Mounted) == 0 {
		return false
	}
	var err error
	if w.app, err = w.api.App(ctx, cmp.Or(w.App, cmp.Or(s.Replica, &model.Replica{}).AppID)); err != nil {
		return false
	}
	if w.applied, _ = projectdir.Applied(ctx, w.api, w.app.Project); w.applied == nil {
		return false
	}
	if w.Dir == "" && w.isLastCheckout(w.applied.Source) {
		w.Dir = w.applied.Source
	}
	w.binds = slices.DeleteFunc(copiedBinds(w.applied), func(b model.Bind) bool {
		return !slices.ContainsFunc(s.Runtime.VolumeFills, func(f model.VolumeFill) bool { return f.Volume == b.Volume })
	})
	return true
}

func (w *watch) isLastCheckout(dir string) bool {
	last := w.applied.Checkout
	return last != nil && last.ID != "" && last.ID == filemeta.Identity(dir)
}

func (w *watch) localPathOf(b model.Bind) string {
	if rest, inHome := strings.CutPrefix(b.Source, "~"); inHome {
		home, _ := w.cli.Std.LookupEnv("HOME")
		return filepath.Join(home, rest)
	}
	return filepath.Join(w.Dir, b.Source)
}

// sentPath returns what the server remembers of a path, or the zero value if another checkout has deployed last.
func (w *watch) sentPath(b model.Bind) model.CheckoutPath {
	if !w.isLastCheckout(w.Dir) {
		return model.CheckoutPath{}
	}
	for _, p := range w.applied.Checkout.Paths {
		if p.Source == b.Source {
			return p
		}
	}
	return model.CheckoutPath{}
}

// sentAt returns the last change that a path had when this checkout deployed it, or zero.
func (w *watch) sentAt(b model.Bind) time.Time {
	at, _ := time.Parse(time.RFC3339Nano, w.sentPath(b).ChangedAt)
	return at
}

// findOutdated compares volumes by content. Only the server could do that for the files of a release, so these count
// as changed by the time of their inodes, which no program can set back.
func (w *watch) findOutdated(ctx context.Context) string {
	if w.Dir == "" || w.Fresh {
		return ""
	}
	var current []string
	for _, b := range w.binds {
		s := w.before[b.Volume]
		if s == nil || s.IsBlank() {
			continue
		}
		if name := s.FindUnsent(ctx, w.localPathOf(b), w.sentAt(b)); name != "" {
			return filepath.Join(w.localPathOf(b), name)
		}
		current = append(current, w.localPathOf(b))
	}
	for _, b := range w.applied.Binds {
		if b.Kind == model.BindInPlace {
			current = append(current, w.localPathOf(b))
		} else if name := w.findEditSinceDeployment(b); name != "" {
			return name
		}
	}
	for _, local := range slices.Sorted(maps.Values(w.Mounted)) {
		isCurrent := slices.ContainsFunc(current, func(dir string) bool { return model.Within(local, dir) })
		if isCurrent || w.service.StartedAt == nil {
			continue
		}
		if name, at := FindLastChange(local); at.After(*w.service.StartedAt) {
			return name
		}
	}
	return ""
}

// findEditSinceDeployment also finds an edit of a release's files after which the replica was started again.
func (w *watch) findEditSinceDeployment(b model.Bind) string {
	local := w.localPathOf(b)
	isMounted := slices.Contains(slices.Collect(maps.Values(w.Mounted)), local)
	mayMount := len(w.service.Runtime.MountFiles) > 0 && (w.Mounted == nil || isMounted)
	if b.Kind != model.BindFiles || !mayMount || w.sentAt(b).IsZero() {
		return ""
	}
	if name, at := FindLastChange(local); !at.Equal(w.sentAt(b)) {
		return name
	}
	return ""
}

// FindLastChange returns the entry at or below a path whose inode has changed last, and that time. Both are zero if
// the path does not exist.
func FindLastChange(local string) (name string, at time.Time) {
	root, err := filepath.EvalSymlinks(local)
	if err != nil {
		return "", at
	}
	_ = filepath.Walk(root, func(file string, info fs.FileInfo, err error) error { // it returns no error
		if err == nil && !filemeta.ChangeTime(info).Before(at) {
			name, at = file, filemeta.ChangeTime(info)
		}
		return nil
	})
	return name, at
}

func (w *watch) noteWrites(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var written []model.Bind
	for _, b := range w.binds {
		after, err := volumefill.TakeSnapshot(ctx, w.api, b.Volume)
		if err != nil || after.IsWritten() && !after.IsSame(w.before[b.Volume]) {
			written = append(written, b)
		}
	}
	noteLiveData(ctx, w.cli, w.api, written)
}
