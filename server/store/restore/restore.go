// Package restore creates the data directory of a server from a backup, and finds the backups at the place of a whole
// cluster. It only reads the place. The database appears last, so an interrupted restore can be repeated.
package restore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/sys/dirowner"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store"
)

// StagingDir is the directory for the files of a backup until all of them are verified, in the data directory.
const StagingDir = "restoring"

// Other names in a data directory.
const (
	lockFile     = "muster.lock"
	adminKeyFile = "admin.key"
	imagesDir    = "images"
	uploadsDir   = "uploads"
	membersDir   = "servers"
	reserveDir   = "reserve"
	backupTemp   = ".backup-" // a prefix
)

// Options say where the rest of a backup is, and what becomes of it.
type Options struct {
	Beside   backup.Target // the folder of the backup; default: the files of its pool are left out
	Identity []byte        // of age, for those files; default: none
	Progress io.Writer     // receives their content; default: none
	// Settings returns the content of SettingsFile for the settings in the backup; default: there is no such file.
	Settings func(stored string) string
	// ReadsDestination sets Content.Destination; default: false.
	ReadsDestination bool
	// prepare changes the complete directory before a server can use it.
	prepare func(staged string, content *Content) error
}

// Content describes a backup that was read.
type Content struct {
	Manifest  *backup.Manifest
	Inventory inventory.Inventory
	Lost      []inventory.File // missing in the pool, or damaged
	// Destination is where its server has kept backups, unless a flag has set that.
	Destination string
	// Ancestors has the earlier epochs of its database. Only Verify sets it.
	Ancestors []string
}

// Into restores a backup into an empty data directory. Start the server only afterwards. Ids that were issued after the
// backup are not reused.
//
// It returns INVALID if the backup is damaged or the directory cannot be written, and CONFLICT if the directory is in
// use or not empty, or if a newer version of muster wrote the backup. It can be repeated after an error or a crash.
func Into(ctx context.Context, from io.Reader, dir string, o Options) (*Content, error) {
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
	content, err := restoreInto(ctx, from, dir, o)
	if err != nil && createsLock {
		_ = os.Remove(lock) // it does no harm if it stays
	}
	return content, err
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
func restoreInto(ctx context.Context, from io.Reader, dir string, o Options) (*Content, error) {
	if err := clearRestore(dir); err != nil {
		return nil, err
	}
	staged := filepath.Join(dir, StagingDir)
	err := os.MkdirAll(filepath.Join(staged, imagesDir), 0o700)
	if err == nil {
		err = os.Mkdir(filepath.Join(staged, uploadsDir), 0o700)
	}
	if err != nil {
		return nil, model.Errorf(model.Invalid,
			"the data directory cannot be written: %w; let this user write to it, or give another --data-dir", err)
	}
	content, err := readContent(from, func(f backup.File) error { return extract(ctx, staged, f) })
	if err == nil {
		err = openRestored(ctx, staged, content.Manifest)
	}
	if err == nil {
		err = content.fetchFiles(ctx, staged, o)
	}
	if err == nil && o.Settings != nil {
		err = replace.File(filepath.Join(staged, SettingsFile), []byte(o.Settings(content.Inventory.Settings)))
	}
	if err == nil && o.ReadsDestination {
		content.Destination = readDestination(ctx, staged)
	}
	if err == nil && o.prepare != nil {
		err = o.prepare(staged, content)
	}
	if err == nil {
		err = publishRestored(staged, dir)
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(staged))
	}
	return content, nil
}

// readContent reads a backup, and passes each file but the inventory to take.
func readContent(from io.Reader, take func(backup.File) error) (content *Content, err error) {
	content = &Content{}
	content.Manifest, err = backup.Read(from, func(_ *backup.Manifest, f backup.File) error {
		if f.Name != inventory.EntryName {
			return take(f)
		}
		return content.readInventory(f.Content)
	})
	return content, err
}

// sideFiles returns what a restore puts in place before the database.
func sideFiles() []string {
	return []string{adminKeyFile, store.KeyFileName, imagesDir, uploadsDir, orderFile, SettingsFile}
}

// clearRestore removes the files of an interrupted restore. It refuses a directory with other content.
func clearRestore(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return model.Errorf(model.Invalid, "the data directory %s cannot be read: %w", dir, err)
	}
	ignored := []string{lockFile, "lost+found", reserveDir}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		// The server removes the temporary files of a backup when it starts. The shell's * does not match them.
		if name := e.Name(); !slices.Contains(ignored, name) && !strings.HasPrefix(name, backupTemp) {
			names = append(names, e.Name())
		}
	}
	if slices.Contains(names, StagingDir) && !slices.Contains(names, store.FileName) {
		for _, name := range append(sideFiles(), StagingDir) {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return model.Errorf(model.Invalid, "the files of an interrupted restore cannot be deleted: %w", err)
			}
			names = slices.DeleteFunc(names, func(n string) bool { return n == name })
		}
	}
	if len(names) == 0 {
		return nil
	}
	if slices.Contains(names, membersDir) {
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
	defer context.AfterFunc(ctx, func() { _ = out.Close() })() // ends the copy
	_, err = io.Copy(out, f.Content)
	if err == nil {
		err = out.Sync()
	}
	return cmp.Or(ctx.Err(), errors.Join(err, out.Close()))
}

// openRestored opens the restored database as the server would, and starts a new epoch in it.
func openRestored(ctx context.Context, dir string, m *backup.Manifest) error {
	if _, err := examineRestored(ctx, dir); err != nil {
		return err
	}
	return store.BeginEpoch(ctx, dir,
		fmt.Sprintf("a backup of %s was restored", m.CreatedAt.UTC().Format(time.RFC3339)))
}

// readDestination returns "" if the database does not open, as without its key. The server reports that at its start.
func readDestination(ctx context.Context, dir string) string {
	db, err := store.Open(ctx, store.Options{Dir: dir})
	if err != nil {
		return ""
	}
	defer db.Close()
	var target model.SetVolumeBackupTargetInput
	text, err := db.VolumeBackupTarget(ctx)
	if err != nil || json.Unmarshal([]byte(text), &target) != nil {
		return ""
	}
	return target.Place
}

func examineRestored(ctx context.Context, dir string) (*model.State, error) {
	path := filepath.Join(dir, store.FileName)
	if _, err := os.Stat(path); err != nil {
		return nil, model.Errorf(model.Invalid, "the backup has no database: use another one")
	}
	return store.Examine(ctx, path)
}

// publishRestored moves the files to their final paths. The database is last, because a server does not start without
// it.
func publishRestored(staged, dir string) error {
	if err := dirowner.AdoptFiles(dir); err != nil {
		return err
	}
	for _, name := range append(sideFiles(), store.FileName) {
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

// Verify reads a whole backup and opens its database in a temporary directory. It does not read the pool.
func Verify(ctx context.Context, from io.Reader) (content *Content, err error) {
	dir, err := os.MkdirTemp("", "muster-backup-")
	if err != nil {
		return nil, model.Errorf(model.Invalid,
			"the database cannot be unpacked: %w; set TMPDIR to another directory", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	content, err = readContent(from, func(f backup.File) error {
		if f.Name != store.FileName {
			return nil
		}
		return extract(ctx, dir, f)
	})
	if err != nil {
		return nil, err
	}
	state, err := examineRestored(ctx, dir)
	if err != nil {
		return content, err
	}
	for _, former := range state.FormerEpochs {
		content.Ancestors = append(content.Ancestors, former.Epoch)
	}
	return content, nil
}
