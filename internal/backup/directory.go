package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/model"
)

// directory is a Target in the file system.
type directory struct{ path string }

func openDirectory(path string) (Target, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("find the directory of the backups: %w", err)
	}
	return directory{path}, nil
}

func (d directory) String() string { return d.path }

func (d directory) Names(_ context.Context, prefix string) ([]Stored, error) {
	entries, err := os.ReadDir(d.path)
	if err != nil {
		return nil, d.failed(err)
	}
	var found []Stored
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) || !e.Type().IsRegular() {
			continue
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, d.failed(err)
		}
		found = append(found, Stored{Name: e.Name(), Size: info.Size()})
	}
	return found, nil
}

// checkRoom keeps backups from filling a disk. Small files and restic's indexes pass, because pruning writes them.
func (d directory) checkRoom(name string, size int64) error {
	const small = 64 << 10
	if size <= small || filepath.Base(filepath.Dir(name)) == "index" {
		return nil
	}
	if err := diskreserve.CheckRoom(d.path, size); errors.Is(err, unix.ENOSPC) {
		return d.failed(fmt.Errorf("%w, except for a reserve", unix.ENOSPC))
	}
	return nil // the write reports a missing directory
}

func (d directory) Write(_ context.Context, name string, size int64, write func(io.Writer) error) error {
	if err := d.checkRoom(name, size); err != nil {
		return err
	}
	return d.failed(WriteFile(filepath.Join(d.path, name), write))
}

func (d directory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	f, err := os.Open(filepath.Join(d.path, name))
	if err != nil {
		return nil, d.failed(err)
	}
	return f, nil
}

func (d directory) Remove(_ context.Context, name string) error {
	return d.failed(os.Remove(filepath.Join(d.path, name)))
}

func (d directory) CleanUp(_ context.Context, prefix string) error {
	return d.failed(removePartial(d.path, prefix))
}

// failed converts a file system error to a *model.Error that states the next step.
func (d directory) failed(err error) error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[*model.Error](err); ok {
		return known
	}
	return fault{d.explainFailure(err)}
}

func (d directory) explainFailure(err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return model.Errorf(model.Unavailable,
			"nothing is found in %s: %w; create the directory, or mount its file system", d.path, err)
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return model.Errorf(model.Unavailable,
			"the disk of %s is full: free some space there, or keep fewer backups: %w", d.path, err)
	case errors.Is(err, fs.ErrPermission):
		return model.Errorf(model.Unavailable, "%s cannot be used: %w; let the server write there, and chown the "+
			"files of its backups to the user %d", d.path, err, os.Geteuid())
	}
	return model.Errorf(model.Unavailable, "%s cannot be used: %w; let the server write there", d.path, err)
}
