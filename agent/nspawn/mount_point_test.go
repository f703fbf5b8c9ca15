package nspawn_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/model"
)

// TestMountPoints_LeaveAVolumeEmpty starts a web server before the app whose image has the files of their volume.
func TestMountPoints_LeaveAVolumeEmpty(t *testing.T) {
	h := volumeHost(t, "true", "")
	d := h.open()
	h.shell(t, "volumes/uploads", "echo photo >photo")
	web := h.containerSpec(t, "web")
	web.Volumes = []model.VolumeMount{
		{Name: "code", Path: "/var/www", ReadOnly: true},
		{Name: "code", Subpath: "static", Path: "/static", ReadOnly: true},
		{Name: "uploads", Path: "/var/www/public/uploads"},
		{Name: "cache", Path: "/var/www/cache"},
	}
	web.Runtime.Secrets = []model.SecretMount{{ID: "key", Path: "/var/www/settings"}}
	d.SetSecrets(web.Machine, map[string][]byte{"key": []byte("of the server\n")})
	run(t, d, web)

	app := h.containerSpec(t, "app", ocitest.Layer(t, ocitest.File("app/public/index", "index\n"),
		ocitest.File("app/public/uploads/logo", "logo\n"), ocitest.File("app/static/style", "style\n"),
		ocitest.File("app/settings", "settings\n")))
	app.Volumes = []model.VolumeMount{{Name: "code", Path: "/app"}}
	run(t, d, app)
	wantOutputs(t, d, app.Machine, "0", map[string]string{
		"cd /app; cat public/index public/uploads/logo settings": "index logo settings",
		"ls -A /app": "cache public settings static",
	})
	wantOutputs(t, d, web.Machine, "0", map[string]string{
		"cd /var/www; cat public/index public/uploads/* settings /static/style": "index photo of the server style",
	})
	service := processSpec(app.Machine, "touch /app/x /app/public/x /app/cache/x; echo done")
	service.User = "70"
	if log := startAndAwait(t, d, service, "done"); log != "done\n" {
		t.Errorf("log = %q, want a volume that belongs to the user", log)
	}
	remove(t, d)
}

func TestMountPoints_WithFilesAreData(t *testing.T) {
	h := volumeHost(t, "mkdir app; echo image >app/index", "")
	d := h.open()
	web := h.spec("web", "true")
	web.Volumes = []model.VolumeMount{{Name: "code", Path: "/www", ReadOnly: true}, {Name: "up", Path: "/www/up"}}
	outputOf(t, d, web)
	h.shell(t, "volumes/code", ": >up/mine")
	app := h.spec("app", "ls /app")
	app.Volumes = []model.VolumeMount{{Name: "code", Path: "/app"}}
	if got := outputOf(t, d, app); got != "up\n" {
		t.Errorf("the volume has %q, want no file of the image", got)
	}
	remove(t, d)
}

func TestMountPoints_OfATmpfsKeepItsMode(t *testing.T) {
	h := newHost(t)
	d := h.open()
	spec := h.containerSpec(t, "a")
	spec.Runtime.Tmpfs = []string{"/new/cache"}
	run(t, d, spec)
	modes := map[string]string{"stat -c %a /new /new/cache": "755 1777"}
	wantOutputs(t, d, spec.Machine, "0", modes)
	_, err := d.Stop(t.Context(), spec.Machine, 0)
	noError(t, err)
	_, err = d.Relaunch(t.Context(), spec.Machine)
	noError(t, err)
	wantOutputs(t, d, spec.Machine, "0", modes)
	remove(t, d)
}

func TestLinks_LeaveTheVolumeOfTheImageEmptyIfItIsHidden(t *testing.T) {
	h := volumeHost(t, "true", "")
	d := h.open()
	spec := h.configuredSpec(t, "a", model.ImageConfig{Volumes: []string{"/data"}},
		ocitest.Layer(t, ocitest.File("data/defaults", "1\n"), ocitest.Symlink("app/data", "/data")))
	added := model.ImageVolume(spec.Hostname, "/data")
	spec.Volumes = []model.VolumeMount{{Name: "rows", Path: "/app/data"}, {Name: added, Path: "/data"}}
	run(t, d, spec)
	wantProblem(t, d, model.MountHidden, "")
	if got := h.shell(t, "volumes", "find . -type f"); got != "./rows/defaults\n" {
		t.Errorf("the volumes have %q, want the image's file only in that of the owner", got)
	}
	remove(t, d)
}

// TestClone_SetsKeysAsideWithoutNewOnes hands a home directory to a machine that has no ssh keys, and does not boot.
func TestClone_SetsKeysAsideWithoutNewOnes(t *testing.T) {
	h := volumeHost(t, "true", "mkdir -p ann/.ssh; echo old >ann/.ssh/authorized_keys")
	d := h.open()
	spec := h.withData("a", "sleep 600")
	spec.Root = &model.InstanceRoot{Volume: "a.root", Fill: true, New: true}
	spec.FirstBoot = &model.FirstBoot{CopiedVolumes: []string{"data"}}
	h.shell(t, "volumes/a.root", "true") // creates it
	noError(t, d.FillRoot(t.Context(), spec))
	run(t, d, spec)
	wantOutputs(t, d, spec.Machine, "0", map[string]string{"ls /data/ann/.ssh": "authorized_keys.before-clone"})
	remove(t, d)
}
