package nspawn_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

// TestLinks_MountAnAddedVolumeThatTheOwnerNames has a database that began in the volume for its image. The owner then
// mounts another volume at the parent directory, and the first one by its name.
func TestLinks_MountAnAddedVolumeThatTheOwnerNames(t *testing.T) {
	h := volumeHost(t, "true", "mkdir db; echo 0 >db/rows")
	d := h.open()
	spec := h.configuredSpec(t, "a", model.ImageConfig{Volumes: []string{"/srv/db"}}, ocitest.Layer(t, ocitest.Dir("srv/db")))
	added := model.VolumeMount{Name: model.ImageVolume(spec.Hostname, "/srv/db"), Path: "/srv/db"}
	spec.Volumes = []model.VolumeMount{added}
	run(t, d, spec)
	within(t, d, spec.Machine, "echo 1000 >/srv/db/rows")
	remove(t, d)

	spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/srv"}, added}
	run(t, d, spec)

	wantOutputs(t, d, spec.Machine, "0", map[string]string{"cat /srv/db/rows": "1000"})
	wantProblem(t, d, model.MountHidden, "")
	remove(t, d)
}

// TestLinks_ReportAVolumeThatCoversItsLink has the layout of postgres:18.0, and the volume of an earlier version.
func TestLinks_ReportAVolumeThatCoversItsLink(t *testing.T) {
	h := volumeHost(t, "true", "echo 1000 >rows")
	d := h.open()
	spec := h.configuredSpec(t, "a", model.ImageConfig{Volumes: []string{"/db"}},
		ocitest.Layer(t, ocitest.Dir("db"), ocitest.Symlink("db/data", ".")))
	added := model.VolumeMount{Name: model.ImageVolume(spec.Hostname, "/db"), Path: "/db"}
	spec.Volumes = []model.VolumeMount{{Name: "data", Path: "/db/data"}, added}

	run(t, d, spec)

	wantProblem(t, d, model.MountHidden, "leads the volume data from /db/data to /db, where it covers that link")
	wantOutputs(t, d, spec.Machine, "0", map[string]string{"cat /db/rows": "1000"})
	remove(t, d)
}
