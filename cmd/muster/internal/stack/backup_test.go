package stack_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
)

func TestBackups_SayWhatTheyLeaveOut(t *testing.T) {
	c := newCluster(t, 1)
	t.Chdir(t.TempDir())
	c.muster(exit.OK, "backup create server.backup", "no data of volumes, and no disks of instances", "not complete")

	setup := "backup setup " + t.TempDir()
	c.muster(exit.OK, "deploy web --stable-for 0s --wait -- serve")
	c.muster(exit.OK, setup, "Left out: the disks of instances", "not everything", "not have no backup")
	c.muster(exit.OK, "instance launch --type NANO --name box --volume /srv/mail:/mail --volume /etc/ssl:/ssl:ro")
	c.muster(exit.OK, setup, "keep their data in volumes: box (i-2)", "back them up yourself: /srv/mail", "not /etc/ssl")
}

func TestBackups_GetANewKeyWithANewDestination(t *testing.T) {
	c := newCluster(t, 1)
	first, second := t.TempDir(), t.TempDir()
	c.muster(exit.OK, "backup setup "+first)
	keyOf := func() string { return strings.TrimSpace(c.muster(exit.OK, "volume key show")) }
	previous := keyOf()

	c.muster(exit.Conflict, "backup setup --new-key", "a new key needs a new destination")
	c.muster(exit.OK, "backup setup --new-key "+second, "previous destination: "+first, "previous key: "+previous)
	present := keyOf()
	c.muster(exit.Conflict, "backup setup --new-key "+second, "a new key needs a new destination")
	c.muster(exit.Conflict, "backup setup --new-key "+first, "is not empty")

	if present == previous || keyOf() != present {
		t.Errorf("the keys are %q, %q and %q, want one replacement", previous, present, keyOf())
	}
	c.muster(exit.OK, "backup list", second)
}
