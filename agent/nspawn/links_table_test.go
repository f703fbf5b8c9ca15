package nspawn_test

import (
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/runtime-spec/specs-go"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// refused is the result of a row whose container does not start.
const refused = "refused"

// linkRow is an image with a symbolic link.
type linkRow struct {
	entries []ocitest.Entry
	mounts  []linkMount // outer ones first
	reader  []linkMount // of a container without the entries, which starts first and has the first one read-only
	volumes []string    // the VOLUME paths of the image, for each of which the engine adds an empty volume
	script  string
	want    string // the words that the script prints under muster
	differs string // why runc has another result, as a row of the manual begins; empty: it has the same
}

// linkMount is a volume, bind, secret or tmpfs. A volume and a bind have a file "marker" with their kind, and a secret
// is such a file. The kind "new" is an empty volume, which gets the files of the image.
type linkMount struct{ kind, at string }

// Reasons for differences.
const (
	replacesLink = "A link at `/dev`"
	ownsRun      = "`/run` is in memory"
	reservesPath = "A mount through a link"
)

// linkForm is a link to a directory, which has a file "kept" unless the link dangles.
type linkForm struct {
	text, end string
	dangles   bool
	isInside  bool // it leads to the same place from outside of the root
}

// linkForms returns the links at a path. From the node, they lead at most into outside, an empty directory of the test.
func linkForms(at, outside string) map[string]linkForm {
	up := strings.Repeat("../", strings.Count(at, "/")-1)
	return map[string]linkForm{
		"relative": {text: up + "real/dir", end: "/real/dir", isInside: true},
		"climbing": {text: strings.Repeat("../", 12) + outside[1:], end: outside},
		"absolute": {text: outside, end: outside},
		"dangling": {text: outside, end: outside, dangles: true},
	}
}

func (form linkForm) entriesAt(at string) []ocitest.Entry {
	entries := []ocitest.Entry{ocitest.Symlink(at[1:], form.text)}
	if form.dangles {
		return entries
	}
	return append(entries, ocitest.File(form.end[1:]+"/kept", "kept\n"))
}

// reservedPathRows have a link at each path that systemd-nspawn or muster uses.
func reservedPathRows(outside string) map[string]linkRow {
	rows := map[string]linkRow{}
	for at := range strings.FieldsSeq("/run /dev /proc /sys /etc /usr /tmp /run/host /run/muster-init /run/muster-tools") {
		for name, form := range linkForms(at, outside) {
			row := linkRow{
				entries: form.entriesAt(at),
				script: fmt.Sprintf("[ -c /dev/null -a -d /proc/self -a -d /sys/kernel ] && echo runs; "+
					"[ -L %s ] && echo link; cat %[1]s/kept 2>/dev/null", at),
				want: "runs link kept",
			}
			switch {
			case at == "/dev", at == "/proc", at == "/sys", at == "/run" && !form.isInside:
				row.want, row.differs = "runs", replacesLink
			case at == "/run/host", at == "/run/muster-init":
				row.want, row.differs = "runs", ownsRun
			case form.dangles:
				row.want = "runs link"
			}
			rows[name+" link at "+at] = row
		}
	}
	return rows
}

// lookAt returns a script that shows a mount, and its output if the mount is visible at end.
func lookAt(m linkMount, end string) (script, want string) {
	look := map[string]string{"secret": "cat %s", "tmpfs": "stat -fc %%T %s"}[m.kind]
	if look == "" {
		look = "cat %s/marker"
	}
	return fmt.Sprintf(look+"; realpath %[1]s", m.at), m.kind + " " + end
}

// mountRows have a link on the path of each kind of mount.
func mountRows(outside string) map[string]linkRow {
	rows := map[string]linkRow{}
	for _, kind := range []string{"volume", "bind", "secret", "tmpfs"} {
		m := linkMount{kind, "/app/new/m"}
		for name, form := range linkForms("/app", outside) {
			row := linkRow{entries: form.entriesAt("/app"), mounts: []linkMount{m}}
			row.script, row.want = lookAt(m, form.end+"/new/m")
			rows[kind+" behind a link, "+name] = row

			row.mounts = []linkMount{{"volume", form.end}, m} // its path is later in the alphabet
			rows[kind+" in a volume behind a link, "+name] = row
		}
		inRun := linkMount{kind, "/var/run/app/m"}
		row := linkRow{entries: []ocitest.Entry{ocitest.Dir("run"), ocitest.Symlink("var/run", "/run")}}
		row.mounts = []linkMount{inRun}
		row.script, row.want = lookAt(inRun, "/run/app/m")
		rows[kind+" in /var/run"] = row

		rows[kind+" at a link to /run/host"] = linkRow{
			entries: []ocitest.Entry{ocitest.Symlink("volume", "/run/host")},
			mounts:  []linkMount{{kind, "/volume"}},
			script:  "echo runs",
			want:    refused,
			differs: reservesPath,
		}
	}
	return rows
}

func otherLinkRows() map[string]linkRow {
	runInVar := []ocitest.Entry{ocitest.Dir("var/run"), ocitest.Symlink("run", "var/run")}
	return map[string]linkRow{
		"volume at a link": {
			entries: []ocitest.Entry{ocitest.Dir("mnt/data"), ocitest.Symlink("data", "/mnt/data")},
			mounts:  []linkMount{{"volume", "/data"}},
			script:  "cat /data/marker /mnt/data/marker",
			want:    "volume volume",
		},
		"tmpfs at a link to /run": {
			entries: []ocitest.Entry{ocitest.Dir("run"), ocitest.Symlink("var/run", "../run")},
			mounts:  []linkMount{{"tmpfs", "/var/run"}},
			script:  "stat -fc %T /var/run /run",
			want:    "tmpfs tmpfs",
		},
		"tmpfs below /dev": {mounts: []linkMount{{"tmpfs", "/dev/cache"}}, script: "grep -c /dev/cache /proc/mounts", want: "1"},
		"secret below a linked /run": {
			entries: runInVar,
			mounts:  []linkMount{{"secret", "/run/secrets/key"}},
			script:  "cat /run/secrets/key /var/run/secrets/key",
			want:    "secret secret",
		},
		"volume at a link to a VOLUME": {
			entries: []ocitest.Entry{ocitest.File("data/marker", "image\n"), ocitest.Symlink("app/data", "/data")},
			mounts:  []linkMount{{"volume", "/app/data"}},
			volumes: []string{"/data"},
			script:  "cat /data/marker /app/data/marker",
			want:    "volume volume",
		},
		"new volume after a reader with a mount in it": {
			entries: []ocitest.Entry{ocitest.File("app/index", "index\n"), ocitest.File("app/uploads/logo", "logo\n")},
			reader:  []linkMount{{"new", "/var/www"}, {"volume", "/var/www/uploads"}},
			mounts:  []linkMount{{"new", "/app"}},
			script:  "cat /app/index /app/uploads/logo",
			want:    "index logo",
		},
		"new volume behind a link that climbs": {
			entries: []ocitest.Entry{
				ocitest.File("srv/shared/marker", "image\n"),
				ocitest.Symlink("srv/app/storage", "../shared"),
				ocitest.Symlink("app", "srv/app"),
			},
			mounts: []linkMount{{"new", "/app/storage"}},
			script: "cat /app/storage/marker; grep -c ' /srv/shared ' /proc/mounts",
			want:   "image 1",
		},
		"volume on the way to /run": {
			entries: runInVar,
			mounts:  []linkMount{{"volume", "/var"}},
			script:  "echo runs",
			want:    refused,
			differs: reservesPath,
		},
	}
}

// forLinkRows runs a sample of the rows, or all with the full load.
func forLinkRows(t *testing.T, outside string, run func(t *testing.T, row linkRow)) {
	rows := otherLinkRows()
	sample := append(slices.Collect(maps.Keys(rows)),
		"absolute link at /run", "relative link at /run", "climbing link at /dev", "absolute link at /etc",
		"volume in a volume behind a link, absolute", "secret in a volume behind a link, relative",
		"tmpfs in a volume behind a link, dangling", "bind behind a link, climbing", "volume at a link to /run/host")
	maps.Copy(rows, reservedPathRows(outside))
	maps.Copy(rows, mountRows(outside))
	for _, name := range load.Size(sample, slices.Sorted(maps.Keys(rows))) {
		t.Run(strings.ReplaceAll(name, "/", ""), func(t *testing.T) {
			if rows[name].script == "" {
				t.Fatal("there is no such row")
			}
			noError(t, os.RemoveAll(outside))
			noError(t, os.MkdirAll(outside, 0o755))
			run(t, rows[name])
		})
	}
}

// putMarker creates the source of a mount.
func (m linkMount) putMarker(t *testing.T, source string) string {
	noError(t, os.RemoveAll(source))
	marker := source
	if m.kind != "secret" {
		marker += "/marker"
	}
	noError(t, os.MkdirAll(path.Dir(marker), 0o755))
	noError(t, os.WriteFile(marker, []byte(m.kind+"\n"), 0o644))
	return source
}

// wantUntouched fails if a directory of the node has got an entry.
func wantUntouched(t *testing.T, outside string) {
	t.Helper()
	if entries, err := os.ReadDir(outside); err != nil || len(entries) > 0 {
		t.Errorf("a directory of the node has %v, %v; want it empty", entries, err)
	}
}

func (h *host) addLinkMounts(t *testing.T, spec *driver.Spec, mounts []linkMount) {
	for n, m := range mounts {
		name := fmt.Sprint("v", n)
		switch m.kind {
		case "volume":
			m.putMarker(t, h.state+"/volumes/"+name)
			spec.Volumes = append(spec.Volumes, model.VolumeMount{Name: name, Path: m.at})
		case "new":
			spec.Volumes = append(spec.Volumes, model.VolumeMount{Name: name, Path: m.at})
		case "bind":
			spec.Volumes = append(spec.Volumes, model.VolumeMount{HostPath: m.putMarker(t, h.shared()+"/"+name), Path: m.at})
		case "secret":
			spec.Runtime.Secrets = append(spec.Runtime.Secrets, model.SecretMount{ID: "key", Path: m.at})
		default:
			spec.Runtime.Tmpfs = append(spec.Runtime.Tmpfs, m.at)
		}
	}
}

func TestLinks_StayInTheRoot(t *testing.T) {
	h := volumeHost(t, "true", "")
	d, outside, images := h.openWithSettings(t), h.shared()+"/outside", 0
	forLinkRows(t, outside, func(t *testing.T, row linkRow) {
		images++
		noError(t, os.RemoveAll(h.state+"/volumes"))
		if row.reader != nil {
			reader := h.containerSpec(t, fmt.Sprint("r", images))
			h.addLinkMounts(t, &reader, row.reader)
			reader.Volumes[0].ReadOnly = true
			run(t, d, reader)
		}
		config := model.ImageConfig{Volumes: row.volumes}
		spec := h.configuredSpec(t, fmt.Sprint("a", images), config, ocitest.Layer(t, row.entries...))
		h.addLinkMounts(t, &spec, row.mounts)
		for _, at := range row.volumes {
			spec.Volumes = append(spec.Volumes, model.VolumeMount{Name: model.ImageVolume(spec.Hostname, at), Path: at})
		}
		if testsUserNamespace() && slices.ContainsFunc(row.mounts, func(m linkMount) bool { return m.kind == "bind" }) {
			spec.Runtime.UserNamespace = nil // it would refuse the bind
		}
		d.SetSecrets(spec.Machine, map[string][]byte{"key": []byte("secret\n")})
		defer remove(t, d)
		m, err := d.Launch(t.Context(), spec)
		noError(t, err)
		got := refused
		if m.State == driver.Running {
			got = runScript(t, d, spec.Machine, row.script)
		} else if !strings.Contains(m.Reason, "cannot be mounted at") {
			t.Errorf("reason = %q, want one that names the mount", m.Reason)
		}
		if got != row.want {
			t.Errorf("%s: got %q, want %q", row.script, got, row.want)
		}
		wantUntouched(t, outside)
	})
}

// TestDocker_FollowsLinksTheSame has runc confirm what TestLinks_StayInTheRoot wants.
func TestDocker_FollowsLinksTheSame(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root, "runc", "gcc")
	h := newHost(t)
	manual, err := os.ReadFile("../../docs/reference/docker.md")
	noError(t, err)
	forLinkRows(t, h.shared()+"/outside", func(t *testing.T, row linkRow) {
		out, err := h.runRowWithRunc(t, row)
		got := strings.Join(strings.Fields(out), " ")
		if err != nil {
			got = refused
		}
		if isSame := got == row.want; isSame != (row.differs == "") {
			t.Errorf("runc has %q, and muster %q; the reason for a difference is %q", out, row.want, row.differs)
		}
		if !strings.Contains(string(manual), "| "+row.differs) {
			t.Errorf("docs/reference/docker.md has no row that begins with %q", row.differs)
		}
	})
}

// runRowWithRunc does what an engine does around runc: it adds the volumes of the image behind the other mounts, as
// podman does, and copies the files of the image to each empty volume.
func (h *host) runRowWithRunc(t *testing.T, row linkRow) (string, error) {
	volumes := t.TempDir()
	try := func(script string, mounts []specs.Mount, entries ...ocitest.Entry) (string, error) {
		b := dockerBundle(t)
		b.Process.Args, b.Mounts = []string{"/bin/sh", "-c", script + "; true"}, append(b.Mounts, mounts...)
		return b.tryWithRunc(t, h.prefix+"runc", b.unpack(t, h.busyboxLayer(t), ocitest.Layer(t, entries...)))
	}
	if row.reader != nil {
		mounts := mountsForRunc(t, volumes, row.reader)
		mounts[0].Options = append(mounts[0].Options, "ro")
		_, _ = try("true", mounts) // runc refuses it until the volume has the mount point
	}
	var added []linkMount
	for _, at := range row.volumes {
		added = append(added, linkMount{"new", at})
	}
	mounts := append(mountsForRunc(t, t.TempDir(), added), mountsForRunc(t, volumes, row.mounts)...)
	for _, m := range mounts {
		if entries, err := os.ReadDir(m.Source); err != nil || len(entries) > 0 {
			continue
		}
		script := "cp -a " + m.Destination + "/. /seed"
		m.Destination = "/seed"
		_, err := try(script, []specs.Mount{m}, row.entries...)
		noError(t, err)
	}
	return try(row.script, mounts, row.entries...)
}

// mountsForRunc creates the sources of mounts in a directory.
func mountsForRunc(t *testing.T, dir string, mounts []linkMount) (all []specs.Mount) {
	for n, m := range mounts {
		source := fmt.Sprint(dir, "/v", n)
		mount := specs.Mount{Type: "bind", Source: source, Destination: m.at, Options: []string{"rbind"}}
		switch m.kind {
		case "tmpfs":
			mount.Type, mount.Source, mount.Options = "tmpfs", "tmpfs", []string{"nosuid", "noexec", "nodev"}
		case "new":
			noError(t, os.MkdirAll(mount.Source, 0o755))
		default:
			m.putMarker(t, mount.Source)
		}
		all = append(all, mount)
	}
	return all
}
