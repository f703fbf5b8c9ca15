package simulation_test

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/test/snapshottest"
)

// send sends a request about the instance, and notes the volumes that the warnings of a restore or recovery name.
func (s *system) send(mutation string, input fields) verdict {
	r := request{mutation: mutation, input: input}
	if mutation != "restoreInstance" && mutation != "recoverInstance" {
		return s.w.send(r)
	}
	r.onWarnings = s.noteWarnings
	result := s.w.send(r)
	if result == unsettled {
		s.noteWarnings("", true)
	}
	return result
}

func (s *system) noteWarnings(warnings string, mayBeLost bool) {
	s.w.edit(func() {
		for name := range s.extras {
			if mayBeLost || strings.Contains(warnings, "volume "+name+" ") {
				s.told = append(s.told, name)
			}
		}
	})
}

// noteMoments compares a start on restored data with the backups. checkStart covers the home volume.
func (s *system) noteMoments(h *host, spec driver.Spec) {
	root, extra := rowsIn(h.path(systemRoot)), volumeAt(spec.Volumes, extraPath)
	var isUnchanged bool
	s.w.edit(func() { isUnchanged = root == s.last && rowsIn(h.path(extra)) == s.extras[extra] })
	if isUnchanged {
		return
	}
	var differing []string
	for _, backup := range s.w.backupsOf(systemRoot) {
		if backup.Files[rowsFile] != root {
			continue
		}
		if differing = s.differencesFrom(backup, h, extra); len(differing) == 0 {
			return
		}
	}
	s.w.edit(func() { s.mixed = append(s.mixed, differing...) })
}

// differencesFrom returns the volumes at extraPath, then or now, that are not as they were at a backup of the root.
func (s *system) differencesFrom(backup *snapshottest.Snapshot, h *host, extra string) []string {
	names := slices.DeleteFunc(slices.Clone(backup.With), func(name string) bool { return name == systemHome || name == extra })
	matches := func(b *snapshottest.Snapshot) bool {
		return b.At.Equal(backup.At) && b.Files[rowsFile] == rowsIn(h.path(extra))
	}
	if extra != "" && !slices.ContainsFunc(s.w.backupsOf(extra), matches) {
		names = append(names, extra)
	}
	return names
}

// checkMoments wants a warning for each volume that noteMoments has found. No restore may be in progress.
func (s *system) checkMoments() {
	before := s.state()
	for _, name := range before.mixed {
		if !slices.Contains(before.told, name) {
			s.w.report(finding{invariant: oneMoment, text: name + " was not of the root's moment"})
		}
	}
	s.w.edit(func() { s.told, s.mixed = nil, nil })
}
