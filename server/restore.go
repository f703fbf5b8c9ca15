package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/replace"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/store"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// restoreDir is the directory for the files of a backup until all of them are verified, in the data directory.
const restoreDir = "restoring"

// lockFile is the file that store.Reserve creates.
const lockFile = "muster.lock"

// RestoreBackup restores a backup into an empty data directory. Start the server only afterwards. Ids that were issued
// after the backup are not reused.
//
// It returns INVALID if the backup is damaged or the directory cannot be written, and CONFLICT if the directory is in
// use or not empty, or if a newer version of muster wrote the backup. It can be repeated after an error or a crash.
func RestoreBackup(ctx context.Context, from io.Reader, dir string) (*backup.Manifest, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("find the data directory %s: %w", dir, err)
	}
	if err := checkNoNodeData(dir); err != nil {
		return nil, err
	}
	lock := filepath.Join(dir, lockFile)
	_, err = os.Lstat(lock)
	createsLock := errors.Is(err, os.ErrNotExist)
	free, err := store.Reserve(dir)
	if err != nil {
		return nil, err
	}
	defer free()
	manifest, err := restoreInto(ctx, from, dir)
	if err != nil && createsLock {
		_ = os.Remove(lock) // it does no harm if it stays
	}
	return manifest, err
}

// checkNoNodeData refuses a directory with the instances and volumes of a node, which must not be moved away.
func checkNoNodeData(dir string) error {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	}
	switch {
	case has("agent") || has(filepath.Join("server", store.FileName)):
		return model.Errorf(model.Conflict, "%s is a directory of muster dev, which also has the volumes: leave it "+
			"as it is, stop muster dev, and restore with --data-dir %s", dir, filepath.Join(dir, "server"))
	case has("volumes") || has("machines"):
		return model.Errorf(model.Conflict, "%s is the state directory of an agent, with its instances and volumes: "+
			"leave it as it is, and give the server's directory with --data-dir", dir)
	}
	return nil
}

// restoreInto restores a backup into a directory that the caller has locked.
func restoreInto(ctx context.Context, from io.Reader, dir string) (*backup.Manifest, error) {
	if err := clearRestore(dir); err != nil {
		return nil, err
	}
	staged := filepath.Join(dir, restoreDir)
	err := os.MkdirAll(filepath.Join(staged, imagesDir), 0o700)
	if err == nil {
		err = os.Mkdir(filepath.Join(staged, uploadsDir), 0o700)
	}
	if err != nil {
		return nil, model.Errorf(model.Invalid,
			"the data directory cannot be written: %w; let this user write to it, or give another --data-dir", err)
	}
	manifest, err := backup.Read(from, func(_ *backup.Manifest, f backup.File) error { return extract(ctx, staged, f) })
	if err == nil {
		err = openRestored(ctx, staged, manifest)
	}
	if err == nil {
		err = publishRestored(staged, dir)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(staged))
	}
	return manifest, nil
}

// clearRestore removes the files of an interrupted restore. It refuses a directory with other content.
func clearRestore(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return model.Errorf(model.Invalid, "the data directory %s cannot be read: %w", dir, err)
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		// The server removes the temporary files of a backup when it starts. The shell's * does not match them.
		if name := e.Name(); name != lockFile && name != "lost+found" && !strings.HasPrefix(name, backupTemp) {
			names = append(names, e.Name())
		}
	}
	if slices.Contains(names, restoreDir) && !slices.Contains(names, store.FileName) {
		for _, name := range []string{adminKeyFile, store.KeyFileName, imagesDir, uploadsDir, restoreDir} {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return model.Errorf(model.Invalid, "the files of an interrupted restore cannot be deleted: %w", err)
			}
			names = slices.DeleteFunc(names, func(n string) bool { return n == name })
		}
	}
	if len(names) == 0 {
		return nil
	}
	if slices.Contains(names, quorum.Dir) {
		return model.Errorf(model.Conflict, "the data directory %s is not empty: it belongs to one of several "+
			"servers, and a restore beside the others would be a second cluster. To repair this server, remove it "+
			"with muster server remove, empty the directory, and join again. To go back to the backup, stop all "+
			"servers and move all their data directories away first", dir)
	}
	return model.Errorf(model.Conflict,
		"the data directory %s is not empty: it has %s; move its content away first, and keep it until the restored server runs: mkdir %s.old && mv %s/* %s.old/",
		dir, strings.Join(names[:min(3, len(names))], ", "), dir, dir, dir)
}

func extract(ctx context.Context, dir string, f backup.File) error {
	out, err := os.OpenFile(filepath.Join(dir, filepath.FromSlash(f.Name)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, &cancelable{ctx, f.Content})
	if err == nil {
		err = out.Sync()
	}
	return errors.Join(err, out.Close())
}

// openRestored opens the restored database as the server would, and starts a new epoch in it.
func openRestored(ctx context.Context, dir string, m *backup.Manifest) error {
	if err := examineRestored(ctx, dir); err != nil {
		return err
	}
	return store.BeginEpoch(ctx, dir,
		fmt.Sprintf("a backup of %s was restored", m.CreatedAt.UTC().Format(time.RFC3339)))
}

func examineRestored(ctx context.Context, dir string) error {
	path := filepath.Join(dir, store.FileName)
	if _, err := os.Stat(path); err != nil {
		return model.Errorf(model.Invalid, "the backup has no database: use another one")
	}
	_, err := store.Examine(ctx, path)
	return err
}

// publishRestored moves the files to their final paths. The database is last, because a server does not start without
// it.
func publishRestored(staged, dir string) error {
	if err := sameOwner(staged, dir); err != nil {
		return err
	}
	for _, name := range []string{adminKeyFile, store.KeyFileName, imagesDir, uploadsDir, store.FileName} {
		err := os.Rename(filepath.Join(staged, name), filepath.Join(dir, name))
		if err != nil && (name == store.FileName || !errors.Is(err, os.ErrNotExist)) {
			return err
		}
		if err := replace.SyncDir(dir); err != nil {
			return err
		}
	}
	return os.RemoveAll(staged)
}

// sameOwner gives files that root restored to the owner of the directory, as which the server may run.
func sameOwner(staged, dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 {
		return nil
	}
	if err := os.Lchown(filepath.Join(dir, lockFile), int(owner.Uid), int(owner.Gid)); err != nil {
		return err
	}
	return filepath.WalkDir(staged, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// VerifyBackup reads a whole backup and opens its database in a temporary directory, as a restore would. It returns the
// errors of RestoreBackup.
func VerifyBackup(ctx context.Context, from io.Reader) (m *backup.Manifest, err error) {
	dir, err := os.MkdirTemp("", "muster-backup-")
	if err != nil {
		return nil, model.Errorf(model.Invalid,
			"the database cannot be unpacked: %w; set TMPDIR to another directory", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	m, err = backup.Read(from, func(_ *backup.Manifest, f backup.File) error {
		if f.Name != store.FileName {
			return nil
		}
		return extract(ctx, dir, f)
	})
	if err != nil {
		return nil, err
	}
	return m, examineRestored(ctx, dir)
}
