package nspawn_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/model"
)

// writeAs runs a service that appends to /data/db, and returns its output.
func writeAs(t *testing.T, d *nspawn.Driver, machine, user string) string {
	t.Helper()
	service := processSpec(machine, "echo row >>/data/db && echo written")
	service.Name, service.User = "writer", user
	startProcess(t, d, service)
	return awaitProcess(t, d, service.ProcessRef, ended).Output
}

func TestVolumes_BelongToTheUserOfTheService(t *testing.T) {
	const seed = "mkdir data; echo 1 >data/db; touch -d @1000 data/db"
	for name, c := range map[string]struct{ image, volume, user, owners, output string }{
		"a new volume":          {"", "", "", "65534 65534", "written"},
		"a user of the image":   {seed + "; echo app:x:70:71::/:/bin/sh >>etc/passwd", "", "app", "70 70", "written"},
		"a link to outside":     {seed + "; ln -s $SHARED data/l", "", "70", "70 70 70", "written"},
		"an empty file system":  {"", "mkdir lost+found; chown 9 .", "70", "70 70 0", "written"},
		"data of the same user": {"", ": >db; chown 70 db", "70", "70 70", "written"},
		"data of another user":  {"", ": >db; chown 9 . db", "70", "9 9", `"/data/db" belongs to user 9`},
		"data further down":     {"mkdir -p data/d", "mkdir d; : >d/x", "70", "0 0", `"/data/d/x" belongs to user 0`},
		"a changed seed":        {seed, "echo 2 >db", "70", "0 0", `"/data/db" belongs to user 0`},
		"a service of root":     {seed + "; chown -R 9 data", "", "root", "9 9", "written"},
	} {
		t.Run(name, func(t *testing.T) {
			h := volumeHost(t, c.image, c.volume)
			d := h.open()
			m := run(t, d, h.withData("a", "sleep 600"))
			if got := writeAs(t, d, m.Spec.Machine, c.user); !strings.Contains(got, c.output) {
				t.Errorf("the service printed %q, want %q", got, c.output)
			}
			if got := h.shell(t, "volumes/data", "echo $(stat -c %u $SHARED . *)"); got != "0 "+c.owners+"\n" {
				t.Errorf("the owners are %q, want 0 outside and then %s", got, c.owners)
			}
			remove(t, d)
		})
	}
}

func TestVolumes_HostPathsAndReadOnlyOnesKeepTheirOwner(t *testing.T) {
	h := volumeHost(t, "mkdir host; : >host/seed", "")
	d := h.open()
	spec := h.withData("a", "sleep 600")
	spec.Volumes = append(spec.Volumes, hostDir(h.shared())[0], model.VolumeMount{Name: "ro", Path: "/data/in/ro", ReadOnly: true})
	writeAs(t, d, run(t, d, spec).Spec.Machine, "70")
	if got := h.shell(t, "volumes", "stat -c %u data ro $SHARED; ls -A $SHARED"); got != "70\n0\n0\n" {
		t.Errorf("the owners and the files of the host path are %q", got)
	}
	remove(t, d)
}

// TestVolumes_AreNotTakenFromARunningService has a service that has not written anything yet.
func TestVolumes_AreNotTakenFromARunningService(t *testing.T) {
	h := volumeHost(t, "mkdir data", "")
	d := h.open()
	first := processSpec(run(t, d, h.withData("a", "sleep 600")).Spec.Machine, "sleep 600")
	startProcess(t, d, first)
	if got := writeAs(t, d, first.Machine, "70"); !strings.Contains(got, "it belongs to user 65534") {
		t.Errorf("a service in the same instance printed %q", got)
	}
	other := run(t, d, h.withData("b", "sleep 600")).Spec.Machine
	if got := writeAs(t, d, other, "70"); !strings.Contains(got, "it belongs to user 65534") {
		t.Errorf("a service in another instance printed %q", got)
	}
	remove(t, d)
}

func TestVolumes_DirectoriesAboveAMountBelongToTheUser(t *testing.T) {
	for name, c := range map[string]struct{ volume, owners string }{
		"a new volume":         {"", "70\n70\n"},
		"a volume of the user": {"chown 70 .", "70\n70\n"},
		"data of root":         {"chown 70 .; mkdir a; echo 1 >a/x", "0\n70\n"},
	} {
		t.Run(name, func(t *testing.T) {
			h := volumeHost(t, "", c.volume)
			d := h.open()
			spec := h.withData("a", "sleep 600")
			spec.Volumes = append(spec.Volumes, model.VolumeMount{Name: "logs", Path: "/data/a/b/logs"})
			writeAs(t, d, run(t, d, spec).Spec.Machine, "70")
			if got := h.shell(t, "volumes/data", "stat -c %u a a/b"); got != c.owners {
				t.Errorf("the owners are %q, want %q", got, c.owners)
			}
			remove(t, d)
		})
	}
}

func TestVolumes_WithAnArtifactBelongToTheUser(t *testing.T) {
	h := volumeHost(t, "", "")
	d := h.open()
	spec := h.withData("a", "sleep 600")
	spec.Volumes[0].Path = "/opt"
	m := run(t, d, spec).Spec.Machine
	if _, err := install(t, d, m, []byte("#!/bin/sh\n")); err != nil {
		t.Fatal(err)
	}
	writeAs(t, d, m, "70")
	if got := h.shell(t, "volumes/data", "stat -c %u . muster muster/svc-1/tool"); got != "70\n0\n0\n" {
		t.Errorf("the owners are %q, want the user for the volume and root for the artifact", got)
	}
	remove(t, d)
}
