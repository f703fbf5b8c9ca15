package simulation_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/internal/test/snapshottest"
	"github.com/muster-cloud/muster/model"
)

// indexFile repeats rowsFile. A backup in which the two differ is torn.
const indexFile = "index"

// dataLedger knows the last write to each volume of a project, and checks it before the next one.
type dataLedger struct {
	w       *world
	mu      sync.Mutex
	writes  int
	volumes map[string]*volumeState
}

type volumeState struct {
	rows   string   // the last write
	writer *program // that has made it
	// usedRestores has the ids of the jobs whose data a writer has continued or passed over.
	usedRestores []string
	consents     []*consent // that are unused
	abandoned    []int64    // the instances that may write beside their successors
	// replacedRows is the last write before the data was last replaced, and restoredRows what took its place.
	replacedRows, restoredRows string
	// mayBeNew reports that its data has been given up, so that older backups are those of a former volume.
	mayBeNew bool
}

// record is the content of a volume.
type record struct {
	write int // counts the writes to all volumes
	// schema is the build whose migration has last completed, and migrating the one that is half done; 0: none.
	schema, migrating int
}

const recordFormat = "write %d, schema %d, migrating %d"

func (r record) String() string { return fmt.Sprintf(recordFormat, r.write, r.schema, r.migrating) }

func parseRecord(rows string) (r record) {
	_, _ = fmt.Sscanf(rows, recordFormat, &r.write, &r.schema, &r.migrating) // an empty volume has the zero record
	return r
}

func recordIn(s *snapshottest.Snapshot) record { return parseRecord(s.Files[rowsFile]) }

func (l *dataLedger) stateOf(volume string) volumeState {
	l.mu.Lock()
	defer l.mu.Unlock()
	state := *l.volumes[volume]
	state.mayBeNew = state.mayBeNew || slices.ContainsFunc(state.consents, func(c *consent) bool { return c.to == mayEmpty })
	return state
}

// restore is a job that puts a backup in the place of a volume.
type restore struct {
	job  *model.VolumeJob
	rows string // of the backup
}

// write checks that a program finds the last write in a volume, and makes the next one, whose number it returns.
// migrate may be nil.
func (l *dataLedger) write(p *program, volume string, migrate func(*record)) int {
	if p.project == nil || !p.isReplica() {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	state, dir := l.volumes[volume], p.host.path(volume)
	if state.hasSuccessor(p) && l.abandon(state, p) {
		return 0
	}
	l.checkWriters(p, volume)
	found := rowsIn(dir)
	if found != state.rows || !p.hasRead {
		l.checkRows(p, volume, found)
	}
	l.writes++
	next := parseRecord(found)
	next.write = l.writes
	if migrate != nil {
		migrate(&next)
	}
	p.hasRead, state.writer = true, p
	state.rows = next.String()
	for _, name := range []string{rowsFile, indexFile} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(state.rows), 0o600); err != nil {
			l.w.report(p.project.finding(writesLast, "%s has lost its volume: %v", p, err))
		}
	}
	return next.write
}

// lastWrittenOn returns the host of the last write to a volume, or nil.
func (l *dataLedger) lastWrittenOn(volume string) *host {
	l.mu.Lock()
	defer l.mu.Unlock()
	if state := l.volumes[volume]; state != nil && state.writer != nil {
		return state.writer.host
	}
	return nil
}

// hasSuccessor reports whether a program has a successor on another machine.
func (s *volumeState) hasSuccessor(p *program) bool {
	return s.writer != nil && s.writer.host != p.host && s.writer.instance > p.instance
}

// abandon reports whether a writer has been given up. The first time, that uses a consent.
func (l *dataLedger) abandon(state *volumeState, p *program) bool {
	if slices.Contains(state.abandoned, p.instance) {
		return true
	}
	if !l.w.excuse(abandonedWriter, state.use(func(c *consent) bool { return c.to == mayAbandon }) != nil) {
		return false
	}
	state.abandoned = append(state.abandoned, p.instance)
	return true
}

func (l *dataLedger) checkWriters(p *program, volume string) {
	for _, other := range l.w.running(p.project.name) {
		if other == p || !other.hasRead || !other.machine.Uses(volume) {
			continue
		}
		if other.host == p.host || !l.abandon(l.volumes[volume], other) {
			l.w.report(p.project.finding(oneWriter, "%s and %s write to %s", other, p, volume))
		}
	}
}

// isChosen reports whether the person has asked for some data in the place of the last write, and uses that consent.
func (l *dataLedger) isChosen(state *volumeState, volume, found string) bool {
	if found == "" {
		state.mayBeNew = true
		if l.w.excuse(emptyVolume, state.use(func(c *consent) bool { return c.to == mayEmpty }) != nil) {
			return true
		}
	}
	// A backup is empty too if it was made before the database's first write.
	sources := slices.DeleteFunc(l.w.place.Made(), func(s *snapshottest.Snapshot) bool {
		return s.Volume != volume || s.Draft || s.Files[rowsFile] != found
	})
	isMeant := func(c *consent) bool {
		return c.to == mayRestore && c.backups != nil && slices.ContainsFunc(sources, c.backups)
	}
	if state.use(isMeant) != nil {
		return true
	}
	isOpen := func(c *consent) bool { return c.to == mayRestore && c.backups == nil }
	return l.w.excuse(unknownBackup, len(sources) > 0 && state.use(isOpen) != nil)
}

// checkRows checks that a program has the last write, or else the data that the person has chosen.
func (l *dataLedger) checkRows(p *program, volume, found string) {
	state := l.volumes[volume]
	isAnnounced := found == "" // or else a job has to name the backup
	var missed *restore
	var elsewhere []string // ended restores on other machines
	for _, r := range l.restoresOf(volume) {
		if slices.Contains(state.usedRestores, r.job.ID) {
			continue
		}
		isHere := string(r.job.Node) == p.host.name
		if r.rows == found {
			isAnnounced, missed = true, nil
		} else if isHere && r.job.Status == model.JobSucceeded {
			missed = &r
		}
		if r.job.Ended() && (isHere || r.rows == found) {
			state.usedRestores = append(state.usedRestores, r.job.ID)
		} else if r.job.Ended() {
			elsewhere = append(elsewhere, r.job.ID)
		}
	}
	switch {
	case found != state.rows && isAnnounced && l.isChosen(state, volume, found):
		state.replacedRows, state.restoredRows = state.rows, found
		state.usedRestores = append(state.usedRestores, elsewhere...)
	case found != state.rows:
		l.w.report(p.project.finding(writesLast, "%s finds %q in %s, which nobody has chosen; the last write was %q",
			p, found, volume, state.rows))
	case missed != nil && !isAnnounced:
		l.w.report(p.project.finding(backupsRestore, "%s has restored %q in %s, but %s finds %q",
			missed.job.ID, missed.rows, volume, p, found))
	}
}

// restoresOf returns the restores of a volume that have chosen a backup, oldest first.
func (l *dataLedger) restoresOf(volume string) (all []restore) {
	if server := l.w.serverRun.Load(); server != nil {
		l.w.changeLog.read(server)
	}
	contents := map[string]string{}
	for _, s := range l.w.place.Made() {
		contents[s.ID] = s.Files[rowsFile]
	}
	for _, row := range l.w.changeLog.since(0) {
		j := row.VolumeJob
		if j == nil || j.Kind != model.RestoreJob {
			continue
		}
		for _, o := range j.Volumes {
			if o.As == volume && o.Backup != "" {
				all = slices.DeleteFunc(all, func(r restore) bool { return r.job.ID == j.ID })
				all = append(all, restore{j, contents[o.Backup]})
			}
		}
	}
	return all
}

// checkBackups checks that each listed backup is at the place and from one moment, and that undo points keep theirs.
func (w *world) checkBackups(p *project) (all []finding) {
	for o := range w.view().VolumeRecords() {
		if !strings.HasPrefix(o.Name, p.name+".") {
			continue
		}
		for _, b := range o.Backups {
			switch s := w.place.Find(o.Name, b.ID); {
			case s == nil && b.MayBeDeleted && !w.hasRoom(): // only a node can list or restore it
			case s == nil:
				all = append(all, p.finding(backupsRestore, "%s lists the backup %s, which is deleted", o.Name, b.ID))
			case s.Draft || s.Files[rowsFile] != s.Files[indexFile]:
				all = append(all, p.finding(backupsRestore, "the backup %s of %s is torn: %v", b.ID, o.Name, s.Files))
			}
		}
	}
	all = append(all, w.checkHalfMigrations(p)...)
	for _, point := range w.applied(p).UndoPoints {
		for volume, id := range point.Backups {
			if point.Status == model.JobSucceeded && w.place.Find(volume, id) == nil {
				all = append(all, p.finding(backupsRestore, "the undo point before version %d has lost its backup of %s",
					point.Before, volume))
			}
		}
	}
	return all
}
