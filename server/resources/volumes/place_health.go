package volumes

import (
	"reflect"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	healthSetting = state.Kind[PlaceHealth](model.KindSetting)
	healthKey     = "place-health"
)

// PlaceHealth is what has gone wrong at the place of backups, and how far it was read.
type PlaceHealth struct {
	// Fault is the last reason for which the place has failed the backups in Backups or the test restores in Tests.
	// Both have names of volumes.
	Fault   string   `json:"fault,omitempty"`
	Backups []string `json:"backups,omitempty"`
	Tests   []string `json:"tests,omitempty"`

	// ReadAt is when the last daily part was read, and ReadUpTo the path of its last file.
	ReadAt   time.Time `json:"readAt,omitzero"`
	ReadUpTo string    `json:"readUpTo,omitempty"`
	Damage   []Damage  `json:"damage,omitempty"`
}

// Damage is a repository that needs a repair.
type Damage struct {
	Volume string `json:"volume"`
	// Inherited is the id of its line if that is a former server's, which this one never changes.
	Inherited string `json:"inherited,omitempty"`
	// File is the path of one damaged file. It is empty if a failed download has only raised the suspicion.
	File    string    `json:"file,omitempty"`
	FoundAt time.Time `json:"foundAt"`
	// FromRestore says that a failed restore has raised the suspicion. That makes no backup due, because the next attempt
	// would restore this new backup, which has the very data that its owner wants to replace.
	FromRestore bool `json:"fromRestore,omitempty"`
}

// PlaceHealthOf returns the setting, whatever the scope of the view. Its lists must not be changed.
func PlaceHealthOf(v View) PlaceHealth {
	return base.ValueOrZero(healthSetting.Get(v.Unrestricted(), healthKey))
}

// IsPlaceHealth reports whether a stored object is that setting.
func IsPlaceHealth(o *model.Object) bool { return o.ID == healthSetting.ID(healthKey) }

// ChangePlaceHealth writes the setting if change makes it differ, after the steps that w has so far.
func ChangePlaceHealth(w *Writes, reason string, change func(View, *PlaceHealth)) {
	w.Then(func(v View, w *Writes) error {
		before := PlaceHealthOf(v)
		h := before
		h.Backups, h.Tests, h.Damage = slices.Clone(h.Backups), slices.Clone(h.Tests), slices.Clone(h.Damage)
		change(v, &h)
		if reflect.DeepEqual(h, before) {
			return nil
		}
		return healthSetting.Put(w, healthKey, &h, nil, reason)
	})
}

// PlaceFault returns why the place has failed scheduled backups or test restores that have not succeeded since, or "".
func PlaceFault(v View) string {
	h := PlaceHealthOf(v)
	for _, name := range h.Backups {
		if o := v.VolumeRecord(name); o != nil && o.Every > 0 && o.Failure != "" {
			return h.Fault
		}
	}
	for _, name := range h.Tests {
		if o := v.VolumeRecord(name); o != nil && hasFailedTest(o) {
			return h.Fault
		}
	}
	return ""
}

func hasFailedTest(o *model.VolumeRecord) bool {
	return o.Every > 0 && o.Verification != nil && !o.Verification.Restorable
}

// placeCause returns the Cause of a symptom about a volume. failed is Backups or Tests of the PlaceHealth.
func placeCause(failed []string, volume string) string {
	if slices.Contains(failed, volume) {
		return model.BackupPlaceFailing
	}
	return ""
}
