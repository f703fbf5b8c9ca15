package volumes

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// criticalAfter is the least time without a backup that is critical.
const criticalAfter = 24 * time.Hour

// BackupGap is the time for which a volume or the server has had no backup.
type BackupGap struct {
	Subject      string // as in a sentence
	Every        time.Duration
	Newest       time.Time // zero: there is no backup
	FailingSince time.Time
}

// IsCritical reports whether the newest backup is older than both two intervals and a day. Without one, it reports
// whether backups have failed for a day.
func (g BackupGap) IsCritical(now time.Time) bool {
	if g.Newest.IsZero() {
		return now.Sub(g.FailingSince) > criticalAfter
	}
	return now.Sub(g.Newest) > max(2*g.Every, criticalAfter)
}

// AddTo gives a symptom the age of the newest backup, and the severity that follows from it.
func (g BackupGap) AddTo(s *state.Symptom, now time.Time) {
	if g.IsCritical(now) {
		s.Severity = model.SeverityCritical
	}
	if g.Newest.IsZero() {
		s.Because = append(s.Because,
			g.Subject+" has no backup, and the first failure was "+phrase.Ago(now, g.FailingSince)+" ago")
		return
	}
	s.Because = append(s.Because, "the newest backup of "+g.Subject+" is "+phrase.Ago(now, g.Newest)+" old")
}

// FailureTimes has the beginnings of the stored problems with one code, by subject. These outlast each attempt, and
// restarts of the server.
type FailureTimes map[string]time.Time

// FailureTimesOf reads them, whatever the scope of the view.
func FailureTimesOf(v View, code model.ConditionName) FailureTimes {
	times := FailureTimes{}
	for _, p := range state.Problems.From(v.Unrestricted(), "") {
		if p.Code == string(code) {
			times[p.Subject] = p.Since
		}
	}
	return times
}

// Since returns now for a problem that is not stored yet.
func (times FailureTimes) Since(subject string, now time.Time) time.Time {
	if since, found := times[subject]; found {
		return since
	}
	return now
}

func gapOf(o *model.VolumeRecord, failingSince time.Time) BackupGap {
	gap := BackupGap{Subject: "the volume " + o.Name, Every: o.Every, FailingSince: failingSince}
	if k := slices.IndexFunc(o.Backups, func(b model.VolumeBackup) bool { return !b.Damaged }); k >= 0 {
		gap.Newest = o.Backups[k].At
	}
	return gap
}

// GapsOfPlace returns the gaps of the volumes whose backups fail because of the destination.
func GapsOfPlace(v View, now time.Time) (gaps []BackupGap) {
	failures := FailureTimesOf(v, model.VolumeBackupLate)
	for _, name := range PlaceHealthOf(v).Backups {
		if o := v.VolumeRecord(name); o != nil && o.Every > 0 && o.Failure != "" {
			gaps = append(gaps, gapOf(o, failures.Since(name, now)))
		}
	}
	return gaps
}
