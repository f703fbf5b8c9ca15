package localpath

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/volume/filemeta"
	"github.com/muster-cloud/muster/internal/volume/volumefill"
	"github.com/muster-cloud/muster/model"
)

// maxComparedFiles limits the files of a release whose checksums one request asks for.
const maxComparedFiles = 200

// outputRedirection matches a shell's redirection of output, with the name of its file.
var outputRedirection = regexp.MustCompile(`>\s*("[^"]*"|'[^']*'|[^\s"'<>|;&()]+)`)

// Command is a command that is about to run in a service.
type Command struct {
	Words []string
	// Dir is the working directory; default: the root.
	Dir string
	// Checksums returns what sha256sum prints for some paths in the service. It may lack lines.
	Checksums func(ctx context.Context, paths []string) string
}

// DeclareConsent lets --acknowledge accept the refusal of Watch.
func DeclareConsent(cli *kit.CLI, f *pflag.FlagSet) { cli.Consent.Declare(f, model.WarnFileNotSent) }

// namedPaths returns the absolute paths that the command line may name, also inside of an option or a shell script. A
// relative path counts from the working directory, and from each directory that follows a cd. It leaves out a file
// that only gets a redirected output, such as tonight's dump, because the command does not read its stale copy.
func (c Command) namedPaths() (paths []string) {
	dirs := []string{path.Join("/", c.Dir)}
	var previous string
	for k, argument := range c.Words {
		if isInPath := k == 0 && !strings.Contains(argument, "/"); isInPath {
			continue
		}
		for _, word := range splitArgument(outputRedirection.ReplaceAllString(argument, " ")) {
			if previous == "cd" {
				dirs = append(dirs, resolvePath(dirs[len(dirs)-1], word))
			} else {
				for _, dir := range dirs {
					paths = append(paths, resolvePath(dir, word))
				}
			}
			previous = word
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func resolvePath(dir, word string) string {
	if path.IsAbs(word) {
		return path.Clean(word)
	}
	return path.Join(dir, word)
}

// splitArgument returns the words of an argument, and its longer parts that may be paths with spaces.
func splitArgument(argument string) (words []string) {
	splitAt := func(separators string) []string {
		return strings.FieldsFunc(argument, func(r rune) bool { return strings.ContainsRune(separators, r) })
	}
	for _, word := range splitAt(" \t\n\"'`=<>|;&(),:@") {
		if slash := strings.Index(word, "/"); strings.HasPrefix(word, "-") && slash > 0 { // as in -f/dump.sql
			word = word[slash:]
		}
		words = append(words, word)
	}
	return slices.Concat(words, splitAt("\"'="), []string{argument})
}

// refuseUnsentFiles returns CONFLICT if the command line names a mounted file whose local changes have not been sent,
// unless the user accepts that.
func (w *watch) refuseUnsentFiles(ctx context.Context, c Command) error {
	paths := c.namedPaths()
	if w.Dir == "" || w.Fresh || len(paths) == 0 {
		return nil
	}
	instance, err := w.api.Instance(ctx, w.service.InstanceID)
	if err != nil {
		return err
	}
	var risks []model.Warning
	for _, named := range paths {
		file := w.findUnsent(ctx, c, instance.Volumes, named)
		if file.local == "" {
			continue
		}
		risk := model.Warning{
			Code: model.WarnFileNotSent,
			Message: fmt.Sprintf("the command would use a copy of %s that lacks the local changes of %s",
				file.mounted, file.local),
			Avoid: "first send the file with " + w.restartCommand(),
		}
		if file.mayHaveLiveData {
			risk.Message = fmt.Sprintf("both copies of %s may have changed: the local %s, and the live one that the command "+
				"would use", file.mounted, file.local)
			risk.Avoid = "run muster up --keep-data " + file.source + ", which keeps the live copy"
		}
		if risk = risk.AsRisk(file.mounted); !slices.Contains(risks, risk) {
			risks = append(risks, risk)
		}
	}
	return w.cli.Consent.Confirm(ctx, risks)
}

// mountedFile is a local file, and the path of its copy in the service.
type mountedFile struct {
	local, mounted  string
	source          string // of its bind mount, as the Compose file has it
	mayHaveLiveData bool   // a service has written to the copy, or its node cannot tell
}

// findUnsent returns a changed local file that a path in the service names, or the zero value. The innermost mount
// decides where the path comes from.
func (w *watch) findUnsent(ctx context.Context, c Command, volumes []model.VolumeMount, named string) mountedFile {
	var volume model.VolumeMount
	for _, m := range volumes {
		if model.Within(named, m.Path) && len(m.Path) > len(volume.Path) {
			volume = m
		}
	}
	target := volume.Path
	for _, other := range w.fileTargets() {
		if model.Within(named, other) && len(other) > len(target) {
			target = other
		}
	}
	isNamedAbsolutely := slices.ContainsFunc(c.Words, func(word string) bool { return strings.Contains(word, named) })
	n := namedPath{target: target, below: strings.TrimPrefix(named, target)}
	n.includesDirectory = n.below != "" && isNamedAbsolutely
	switch target {
	case "":
		return mountedFile{}
	case volume.Path:
		return w.findUnsentInVolume(ctx, volume, n)
	}
	return w.findUnsentInRelease(ctx, c, n)
}

// fileTargets returns the paths at which the service may have local files as a part of its release.
func (w *watch) fileTargets() (targets []string) {
	for _, m := range w.service.Runtime.MountFiles {
		targets = append(targets, m.Path)
	}
	for target := range w.Mounted {
		targets = append(targets, target)
	}
	return targets
}

// namedPath is a path of the command line, which may be a pattern.
type namedPath struct {
	target string // of its mount
	below  string // the rest of the path, with its first slash; empty for the mount itself
	// includesDirectory says that a directory stands for its files, as a dump of several files does. That is false
	// for a whole mount and for a relative path, which ordinary commands such as ls /app or make test name too.
	includesDirectory bool
}

// localFiles returns the files that the path names, if source is mounted at its target.
func (n namedPath) localFiles(source string) (files []mountedFile) {
	root, err := filepath.EvalSymlinks(source)
	if err != nil {
		return nil
	}
	add := func(local string) {
		if rest, err := filepath.Rel(root, local); err == nil && filepath.IsLocal(rest) {
			files = append(files, mountedFile{local: local, mounted: path.Join(n.target, rest)})
		}
	}
	matches := []string{root + n.below}
	if _, err := os.Lstat(matches[0]); err != nil && n.below != "" {
		names, _ := fs.Glob(os.DirFS(root), n.below[1:]) // a malformed pattern names nothing
		matches = nil
		for _, name := range names {
			matches = append(matches, filepath.Join(root, name))
		}
	}
	for _, match := range matches {
		_ = filepath.WalkDir(match, func(local string, entry fs.DirEntry, err error) error { // it returns no error
			switch {
			case err != nil:
			case !entry.IsDir():
				add(local)
				if linked, err := filepath.EvalSymlinks(local); err == nil && linked != local {
					add(linked)
				}
			case !n.includesDirectory:
				return fs.SkipDir
			}
			return nil
		})
	}
	return files
}

func (w *watch) findUnsentInVolume(ctx context.Context, m model.VolumeMount, n namedPath) mountedFile {
	k := slices.IndexFunc(w.binds, func(b model.Bind) bool { return b.Volume == m.Name })
	snapshot := w.before[m.Name]
	if k < 0 || snapshot == nil || snapshot.IsBlank() {
		return mountedFile{}
	}
	b, inBind := w.binds[k], strings.TrimPrefix(m.Subpath, volumefill.Subpath)
	for _, file := range n.localFiles(w.localPathOf(b) + inBind) {
		if w.sentPath(b).KeepsData && !hasChangedSince(file.local, w.sentAt(b)) {
			continue // the user has chosen the live data over this file
		}
		name := path.Join(".", inBind, strings.TrimPrefix(file.mounted, n.target))
		// Without a copy, the command either creates the file, as pg_dump -f does, or fails. But a command that reads a
		// pattern or a directory would not miss the file.
		if isNamedItself := file.mounted == n.target+n.below; isNamedItself && snapshot.Lacks(ctx, name) {
			continue
		}
		if snapshot.IsUnsent(ctx, file.local, name, w.sentAt(b)) {
			file.source, file.mayHaveLiveData = b.Source, b.Kind == model.BindVolume && !snapshot.IsAsSent(ctx, name)
			return file
		}
	}
	return mountedFile{}
}

// findUnsentInRelease asks the service for the checksums of the files whose inodes have changed, because a new clone
// has the same contents with later times.
func (w *watch) findUnsentInRelease(ctx context.Context, c Command, n namedPath) mountedFile {
	var suspects []mountedFile
	var paths []string
	for source, sentAt := range w.releaseSources(n) {
		for _, file := range n.localFiles(source) {
			if hasChangedSince(file.local, sentAt) && len(suspects) < maxComparedFiles {
				suspects, paths = append(suspects, file), append(paths, file.mounted)
			}
		}
	}
	if len(suspects) == 0 {
		return mountedFile{}
	}
	live := c.Checksums(ctx, paths)
	for _, file := range suspects {
		checksum, err := checksumOf(file.local)
		if err == nil && !strings.Contains(live, checksum+"  "+file.mounted+"\n") {
			return file
		}
	}
	return mountedFile{}
}

// releaseSources returns the local path that is mounted at a target, with the time after which an edit is not in the
// release. Without the Compose files, it returns the paths of the project that have the same last name as the target.
func (w *watch) releaseSources(n namedPath) map[string]time.Time {
	sources := map[string]time.Time{}
	if local := w.Mounted[n.target]; local != "" { // the server knows no time for the file of a config or a secret
		sources[local] = *cmp.Or(w.service.StartedAt, &time.Time{})
	}
	for _, b := range w.applied.Binds {
		local := w.localPathOf(b)
		_, isMounted := sources[local]
		mayBeMounted := w.Mounted == nil && filepath.Base(local) == path.Base(n.target)
		if b.Kind == model.BindFiles && (isMounted || mayBeMounted) {
			sources[local] = w.sentAt(b)
		}
	}
	return sources
}

func hasChangedSince(local string, at time.Time) bool {
	info, err := os.Lstat(local)
	return err == nil && filemeta.ChangeTime(info).After(at)
}

func checksumOf(local string) (string, error) {
	if info, err := os.Stat(local); err != nil || !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", local)
	}
	f, err := os.Open(local)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}
