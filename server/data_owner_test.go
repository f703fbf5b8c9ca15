package server_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/fstest"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/server"
)

func filesOfRoot(dir string) (names []string) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		if info, err := os.Lstat(filepath.Join(dir, name)); err == nil && info.Sys().(*syscall.Stat_t).Uid == 0 {
			names = append(names, name)
		}
		return nil
	})
	return names
}

func TestDataOwner_GetsTheFilesOfRoot(t *testing.T) {
	tier.Require(t, tier.Full, tier.ContainerRoot)
	t.Parallel()
	const user = 61898
	dir, outside, destination := t.TempDir(), t.TempDir(), t.TempDir()
	err := errors.Join(
		os.CopyFS(outside, fstest.MapFS{"first": {}, "second": {}}),
		os.CopyFS(dir, fstest.MapFS{"node/agent.lock": {}}),
		os.CopyFS(destination, fstest.MapFS{"_server/new.backup": {}}),
		os.Symlink(outside, dir+"/to-directory"),
		os.Symlink(outside+"/first", dir+"/to-file"),
		os.Link(outside+"/second", dir+"/hard"),
		os.Chown(dir, user, user),
		os.Chown(destination, user, user),
	)
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, server.Options{DataDir: dir, NewAdminKey: true, VolumeBackupTo: destination})
	stop := run(t, s)
	<-s.Serving()
	untouched := []string{"hard", "node", "node/agent.lock"}
	eventually(t, "the running server hands its files over", func() bool { return slices.Equal(filesOfRoot(dir), untouched) })
	if err := errors.Join(stop(), s.Close()); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string][]string{dir: untouched, outside: {".", "first", "second"}, destination: nil} {
		if got := filesOfRoot(path); !slices.Equal(got, want) {
			t.Errorf("root's files in %s = %q, want %q", path, got, want)
		}
	}
}
