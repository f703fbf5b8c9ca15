package mounts

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// Agents before 0.9.0 mounted in the order of the unresolved paths, so a later mount could hide an earlier one. The app
// then wrote to the later one, and the earlier one would now cover those files.

// marks is a directory of empty files that say what those agents have left. It is missing while one of them runs.
type marks string

func marksIn(state string) marks { return marks(filepath.Join(state, "older-mounts")) }

// ofHidden returns the mark of a mount that was hidden, and has not been visible since.
func (dir marks) ofHidden(m *Mount) string {
	return fmt.Sprintf("%s/hidden-%x", dir, sha256.Sum256([]byte(m.holder.origin()+"\x00"+m.Path)))
}

// ofUnused returns the mark of a volume that no machine had, as that of a stopped app, and none has mounted since.
func (dir marks) ofUnused(volume string) string { return filepath.Join(string(dir), "unused-"+volume) }

// hiddenAttribute returns the extended attribute that repeats the mark of a hidden mount on the volume that hid it.
// Moves and backups carry it to other nodes. Only root on a node can set it.
func hiddenAttribute(m *Mount) string {
	return fmt.Sprintf("trusted.muster.hidden-%x", sha256.Sum256([]byte(m.Path)))
}

// markHolder ignores errors: on a file system without attributes, the mark of the node still counts.
func markHolder(m *Mount) {
	if m.holder.role == namedVolume {
		_ = unix.Lsetxattr(m.holder.Source, hiddenAttribute(m), []byte("1"), 0)
	}
}

// isMarkedHidden reports whether this node or the volume that holds a mount has its mark.
func (dir marks) isMarkedHidden(m *Mount) bool {
	_, err := unix.Lgetxattr(m.holder.Source, hiddenAttribute(m), nil)
	return err == nil || machine.Exists(dir.ofHidden(m))
}

// noteVisible keeps a mount from ever being left out.
func (dir marks) noteVisible(m *Mount) {
	if m.holder.keepsWrites() {
		_ = os.Remove(dir.ofHidden(m))
		_ = unix.Lremovexattr(m.holder.Source, hiddenAttribute(m))
	}
	if m.role == namedVolume {
		_ = os.Remove(dir.ofUnused(m.Volume))
	}
}

// ForgetVolume drops what is known about a volume that is deleted.
func ForgetVolume(state, volume string) {
	_ = os.Remove(marksIn(state).ofUnused(volume))
	_ = os.Remove(idleMark(state, volume))
}

// RecordOlder notes which mounts the machines of an older agent had hidden, unless it has done so before. It has to
// run before a machine or a volume is created or deleted.
func RecordOlder(state string, machines []machine.Machine, volumes []string) error {
	final := marksIn(state)
	if machine.Exists(string(final)) {
		return nil
	}
	unfinished := final + ".new"
	if err := errors.Join(os.RemoveAll(string(unfinished)), os.Mkdir(string(unfinished), 0o700)); err != nil {
		return err
	}
	var names []string
	for _, m := range machines {
		r, err := m.Record()
		if err != nil { // its volumes count as unused
			continue
		}
		volumes = slices.DeleteFunc(slices.Clone(volumes), r.Spec.Uses)
		for _, hidden := range findHiddenIn(m, r) {
			markHolder(hidden)
			names = append(names, unfinished.ofHidden(hidden))
		}
	}
	for _, volume := range volumes {
		names = append(names, unfinished.ofUnused(volume))
	}
	for _, name := range names {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			return err
		}
	}
	if err := replace.SyncDir(string(unfinished)); err != nil {
		return err
	}
	if err := os.Rename(string(unfinished), string(final)); err != nil {
		return err
	}
	return replace.SyncDir(state)
}

// findHiddenIn returns the mounts that were hidden in a machine of an older agent.
func findHiddenIn(m machine.Machine, r machine.Record) []*Mount {
	if len(r.Binds) == 0 || len(r.AllBinds())+len(r.Spec.Runtime.Tmpfs) < 2 {
		return nil
	}
	image, done, err := machine.ViewImage(r.Root, r.Lower)
	if err != nil { // without its image, nothing is known
		return nil
	}
	defer done()
	t := planOnImage(m.State, image, r).tree
	if t.placeMounts() != nil {
		return nil
	}
	progress, _ := m.Progress() // until its restart, an older agent starts the upgraded binary as the supervisor
	wasVisible := func(m *Mount) bool { return progress.MountTargets[m.Path] != "" }
	return slices.DeleteFunc(t.hiddenInPathOrder(), wasVisible)
}

// hiddenInPathOrder returns the paths of the mounts that an older agent would hide. The holder of each is the mount that
// the app would see at its path.
func (t *tree) hiddenInPathOrder() (hidden []*Mount) {
	if !t.hasLinkedMount() {
		return nil
	}
	older := &tree{root: t.root, ofNspawn: t.ofNspawn}
	copies := make([]Mount, len(t.mounts))
	for n, m := range t.mounts {
		copies[n] = *m
		added := &copies[n]
		older.placeMount(added)
		if added.failure == nil {
			isCovered := func(earlier *Mount) bool { return model.Within(earlier.Target, added.Target) }
			older.mounts = append(slices.DeleteFunc(older.mounts, isCovered), added)
		}
	}
	for n, m := range t.mounts {
		if w, _ := older.resolve(m.Path, nil); w.visible != &copies[n] {
			hidden = append(hidden, &Mount{Path: m.Path, holder: w.visible})
		}
	}
	return hidden
}

// leaveOutHidden drops each mount that an older agent has hidden, if it would cover files that the app wrote.
func (p *Plan) leaveOutHidden(dir marks) error {
	wouldBeHidden := p.tree.hiddenInPathOrder()
	for _, m := range p.Mounts() {
		if m.failure != nil || !m.holder.keepsWrites() {
			continue
		}
		hasPath := func(hidden *Mount) bool { return hidden.Path == m.Path }
		isUnrecorded := slices.ContainsFunc(wouldBeHidden, hasPath) && p.isOfOlderAgent(dir, m)
		// This mark is read last, because another replica writes it before it deletes that of the volume.
		wasHidden := isUnrecorded || dir.isMarkedHidden(m)
		if !wasHidden || !p.hasOwnFiles(m.holder, m.Target) {
			continue
		}
		markHolder(m)
		if machine.Exists(string(dir)) && !machine.Exists(dir.ofHidden(m)) {
			if err := replace.File(dir.ofHidden(m), nil); err != nil {
				return err
			}
		}
		rename := phrase.Words([]string{"mv", m.Target, m.Target + ".old"})
		p.report(model.MountHidden, fmt.Sprintf("%s is not mounted at %s: an earlier version of muster hid it, "+
			"so the app wrote to %s, and the mount would cover those files. To move them, run "+
			"muster exec %s -- %s, restart the app, and copy what you need back to %[2]s",
			m, m.Path, m.holder, p.record.Spec.Instance, rename))
		p.tree.remove(m)
		if err := p.tree.placeMounts(); err != nil {
			return err
		}
	}
	return nil
}

// isOfOlderAgent reports whether an older agent has run with a mount, although it has left no record of that. It then
// still runs, or has created a volume to which nothing was ever written.
func (p *Plan) isOfOlderAgent(dir marks, m *Mount) bool {
	if !machine.Exists(string(dir)) {
		return true
	}
	return m.role == namedVolume && machine.Exists(dir.ofUnused(m.Volume)) && !p.hasOwnFiles(m, m.Target)
}
