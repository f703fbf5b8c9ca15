package server_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
)

func TestVolumeTarget_IsTestedAndStored(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	type input = model.SetVolumeBackupTargetInput
	c, ctx := newSeveral(t, nil), t.Context()
	has := func(want model.VolumeBackupTarget) {
		t.Helper()
		if got, err := c.api.VolumeBackupTarget(ctx); err != nil || *got != want {
			t.Fatalf("the target is %+v (%v), want %+v", got, err, want)
		}
	}
	restartWith := func(flag string) {
		c.stop("s1")
		c.all["s1"].o.VolumeBackupTo = flag
		c.restart("s1")
	}
	dir := filepath.Join(c.dir("s1"), "volume-backups")
	_, err := c.api.SetVolumeBackupTarget(ctx, input{Place: dir})
	check(t, err)
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the test of the place has left %v: %v", left, err)
	}
	file := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(file, nil, 0o600))
	for in, want := range map[input]string{
		{Place: "backups"}:                   "absolute path",
		{Place: c.dir("s1")}:                 "its own files",
		{Place: dir + "/../images"}:          "its own files",
		{Place: t.TempDir() + "/no/backups"}: "no such file",
		{Place: file}:                        "directory",
		{Place: dir + "\n"}:                  "one line",
		{Place: dir, AccessKeyID: "id"}:      "credentials need",
	} {
		_, err := c.api.SetVolumeBackupTarget(ctx, in)
		says(t, err, want)
	}

	flag := t.TempDir()
	restartWith(flag)
	has(model.VolumeBackupTarget{Place: flag, ByFlag: true})
	_, err = c.api.SetVolumeBackupTarget(ctx, input{Place: dir})
	says(t, err, "--volume-backup-to")
	restartWith("")
	has(model.VolumeBackupTarget{Place: dir})
	_, err = c.api.SetVolumeBackupTarget(ctx, input{})
	check(t, err)
	has(model.VolumeBackupTarget{})
}

func TestSeveral_ShareTheStoredVolumeTarget(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, dir := newSeveral(t, (*server.Options).CheckFilesOften, "s2", "v3"), t.TempDir()
	leader := c.settle()
	_, err := c.api.SetVolumeBackupTarget(t.Context(), model.SetVolumeBackupTargetInput{Place: dir})
	check(t, err)
	eventually(t, "the leader tests that the directory is shared", func() bool {
		markers, _ := filepath.Glob(dir + "/.muster-shared-*")
		return len(markers) == 1
	})
	c.stop(leader)
	eventually(t, "the next leader has the target", func() bool {
		target, err := c.api.VolumeBackupTarget(t.Context())
		return err == nil && target.Place == dir
	})
}
