package appstate

import (
	"reflect"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// failuresWithData has, by app, its last failed release whose new code has run with access to data. As a column of the
// releases, this one fact would need a new format of the database, which older servers could not open.
const failuresWithData = state.Kind[failureWithData](model.KindSetting)

type failureWithData struct {
	Release int `json:"release"`
}

func failureWithDataKey(app model.AppID) string { return "failure-with-data/" + string(app) }

// RecordFailureWithData stores that the code of a failed release may have changed data.
func RecordFailureWithData(w *Writes, failed *model.Release) {
	const reason = "a failed release may have changed data"
	_ = failuresWithData.Put(w, failureWithDataKey(failed.AppID), &failureWithData{failed.Number}, nil, reason) // a number
}

// ForgetFailureWithData deletes the record of a removed app.
func ForgetFailureWithData(v View, w *Writes, app model.AppID) {
	failuresWithData.Delete(v, w, failureWithDataKey(app), "its app was removed")
}

// HasFailedWithData reports whether RecordFailureWithData was last called for a release, which may be nil.
func HasFailedWithData(v View, release *model.Release) bool {
	if release == nil {
		return false
	}
	recorded := failuresWithData.Get(v.Unrestricted(), failureWithDataKey(release.AppID))
	return recorded != nil && recorded.Release == release.Number
}

// HaveSameCode reports whether two releases run the same command with the same image, download and mounted files. It is
// false if one is nil.
func HaveSameCode(a, b *model.Release) bool {
	if a == nil || b == nil {
		return false
	}
	hasSameFiles := a.ImageDigest == b.ImageDigest && a.Spec.DeployURL == b.Spec.DeployURL &&
		reflect.DeepEqual(a.Spec.Runtime.MountFiles, b.Spec.Runtime.MountFiles)
	return hasSameFiles && slices.Equal(a.Spec.Command, b.Spec.Command)
}
