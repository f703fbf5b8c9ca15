package firstboot_test

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/firstboot"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// newRoot returns a root in which each of some files contains "old".
func newRoot(t *testing.T, files ...string) machine.Rootfs {
	root := machine.Rootfs(t.TempDir())
	for _, file := range files {
		dir, name := path.Dir(file), path.Base(file)
		if err := errors.Join(root.MakeDir(dir, 0o755), root.ReplaceFile(dir, name, "old", 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func read(root machine.Rootfs, file string) string {
	text, _ := root.Text(file, 1<<20)
	return text
}

func apply(root machine.Rootfs, userData string) error {
	first := machine.FirstBoot{SSHKeys: []string{`key "quoted"`}, UserData: []byte(userData)}
	return firstboot.Apply(root, driver.Spec{Disk: "k3f9-i-1", Hostname: "dev"}, first)
}

func TestApply_WithoutCloudInit(t *testing.T) {
	const hostKey, keys, busID = "/etc/ssh/ssh_host_ecdsa_key", "/root/.ssh/authorized_keys", "/var/lib/dbus/machine-id"
	root := newRoot(t, "/etc/machine-id", "/etc/ssh/sshd_config", hostKey, keys, busID)
	if err := apply(root, "#cloud-config"); !strings.Contains(fmt.Sprint(err), "no cloud-init") {
		t.Errorf("cloud-config gives %v", err)
	}
	earlierID := read(root, "/etc/machine-id")
	if err := apply(root, "#!/bin/sh"); err != nil {
		t.Fatal(err)
	}
	if id := read(root, "/etc/machine-id"); len(id) != 33 || id == earlierID || root.Has(busID) {
		t.Errorf("the machine id %q is not new", id)
	}
	for _, file := range []string{hostKey, "/etc/ssh/ssh_host_ed25519_key"} {
		if _, err := ssh.ParsePrivateKey([]byte(read(root, file))); err != nil || root.ModeOf(file, 0) != 0o600 {
			t.Errorf("%s: mode %o, %v", file, root.ModeOf(file, 0), err)
		}
	}
	if got := read(root, keys); got != "old\nkey \"quoted\"\n" {
		t.Errorf("the authorized keys are %q", got)
	}
}

func TestApply_WithCloudInit(t *testing.T) {
	const seed = "/var/lib/cloud/seed/nocloud/"
	root := newRoot(t, "/usr/bin/cloud-init")
	if err := apply(root, "#cloud-config"); err != nil {
		t.Fatal(err)
	}
	want := `{"instance-id":"k3f9-i-1","local-hostname":"dev","public-keys":["key \"quoted\""]}#cloud-config`
	if got := read(root, seed+"meta-data") + read(root, seed+"user-data"); got != want || root.ModeOf(seed, 0) != 0o700 {
		t.Errorf("the seed has the mode %o and %s", root.ModeOf(seed, 0), got)
	}
}

func TestApply_KeepsAbsoluteLinksInside(t *testing.T) {
	for _, link := range []string{"/etc", "/etc/ssh", "/root", "/root/.ssh", "/var/lib", "/var/lib/dbus"} {
		outside := newRoot(t, "/machine-id", "/ssh_host_ecdsa_key", "/authorized_keys")
		root := newRoot(t, string(outside)+"/sshd_config", path.Join(path.Dir(link), "file"))
		if err := errors.Join(os.Symlink(string(outside), string(root)+link), apply(root, "#!/bin/sh")); err != nil {
			t.Fatalf("%s: %v", link, err)
		}
		entries, _ := os.ReadDir(string(outside))
		content := ""
		for _, e := range entries {
			content += read(outside, e.Name()) + " "
		}
		if content != "old old old " {
			t.Errorf("through %s, the files of the node have become %v: %s", link, entries, content)
		}
	}
}

// usedRoot returns a root on which an instance has run. Without a name, it has come from elsewhere.
func usedRoot(t *testing.T, name string, files ...string) machine.Rootfs {
	root := newRoot(t, append(files, "/etc/passwd", "/usr/bin/cloud-init")...)
	const users = "root:x:0:0::/root:/bin/sh\nann:x:1000:1000::/srv/ann:/bin/sh\nnobody:x:9:9::/none:/bin/false\n"
	err := errors.Join(root.ReplaceFile("/etc", "passwd", users, 0o644), apply(root, "#!/bin/sh"),
		firstboot.TakeOver(root, machine.Record{Spec: driver.Spec{Hostname: name, Root: &model.InstanceRoot{}}}))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func TestApply_ReplacesTheKeysOfAClone(t *testing.T) {
	const ofRoot, ofAnn = "/root/.ssh/authorized_keys", "/srv/ann/.ssh/authorized_keys"
	const before = "old\nkey \"quoted\"\n"
	for name, c := range map[string]struct {
		previous                 string
		keys                     []string
		root, ann, aside, seeded string
	}{
		"a clone with keys":     {"dev", []string{"new"}, "new\n", "", before + "old", `["new"]`},
		"a clone without keys":  {"dev", nil, before, "oldold", "", "quoted"},
		"the same instance":     {"twin", []string{"new"}, before + "new\n", "oldold", "", "quoted"},
		"a root from elsewhere": {"", []string{"new"}, before + "new\n", "oldold", "", "quoted"},
	} {
		t.Run(name, func(t *testing.T) {
			root := usedRoot(t, c.previous, ofRoot, ofAnn, ofAnn+"2")
			spec := driver.Spec{Disk: "k3f9-i-2", Hostname: "twin", Root: &model.InstanceRoot{New: true}}
			spec.FirstBoot = &model.FirstBoot{SSHKeys: c.keys}
			for range 2 { // as after a crash
				if err := firstboot.Apply(root, spec, machine.FirstBoot{SSHKeys: c.keys}); err != nil {
					t.Fatal(err)
				}
			}
			if err := firstboot.TakeOver(root, machine.Record{Spec: spec}); err != nil {
				t.Fatal(err)
			}
			if got := read(root, ofRoot); got != c.root {
				t.Errorf("root has the keys %q", got)
			}
			if got := read(root, ofAnn) + read(root, ofAnn+"2"); got != c.ann {
				t.Errorf("ann has the keys %q", got)
			}
			if got := read(root, ofRoot+".before-clone") + read(root, ofAnn+".before-clone"); got != c.aside {
				t.Errorf("the keys %q are set aside", got)
			}
			seed := read(root, "/var/lib/cloud/seed/nocloud/meta-data")
			if !strings.Contains(seed, c.seeded) || !strings.Contains(seed, "k3f9-i-1") {
				t.Errorf("cloud-init gets %s", seed)
			}
		})
	}
}

func TestTakeOver_GivesARefreshedCloneItsOwnKeys(t *testing.T) {
	const ofRoot, ofAnn = "/root/.ssh/authorized_keys", "/srv/ann/.ssh/authorized_keys"
	for previous, want := range map[string]string{"dev": "own\n", "twin": "old\nkey \"quoted\"\nold"} {
		root := usedRoot(t, previous, ofRoot, ofAnn)
		spec := driver.Spec{Hostname: "twin", Root: &model.InstanceRoot{}}
		spec.FirstBoot = &model.FirstBoot{SSHKeys: []string{"own"}}
		if err := firstboot.TakeOver(root, machine.Record{Spec: spec, Boot: true}); err != nil {
			t.Fatal(err)
		}
		if got := read(root, ofRoot) + read(root, ofAnn); got != want {
			t.Errorf("keys after a restore from %s = %q, want %q", previous, got, want)
		}
	}
}

func TestApply_DropsTheUserDataOfAnExportedInstance(t *testing.T) {
	for previous, want := range map[string]string{"dev": "", "": "#!/bin/sh"} {
		root := usedRoot(t, previous)
		if err := apply(root, ""); err != nil {
			t.Fatal(err)
		}
		if got := read(root, "/var/lib/cloud/seed/nocloud/user-data"); got != want {
			t.Errorf("an image of the instance %q runs %q", previous, got)
		}
	}
}
