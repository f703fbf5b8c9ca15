package directory

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/muster-cloud/muster/internal/sys/replace"
)

// journalSlack is the size of the updates that even a small journal takes before it is rewritten.
const journalSlack = 256 << 10

// Journal stores a directory as a snapshot and the updates after it. It is rewritten when the updates outgrow the
// snapshot, so the average cost of an update does not depend on the size of the directory.
type Journal struct {
	Path  string
	Owner string // a file of another owner counts as missing

	room int // bytes that may still be appended
}

// Load returns the stored directory, or nil if there is none. It ignores a damaged update and all that follow it.
func (j *Journal) Load() (*Directory, error) {
	text, err := os.ReadFile(j.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	text, own := bytes.CutPrefix(text, j.header())
	if !own {
		return nil, nil
	}
	var d *Directory
	for line := range bytes.Lines(text) {
		u, err := Decode(line)
		switch {
		case err != nil && d == nil:
			return nil, err
		case err != nil:
			return d, nil
		case d == nil:
			d = &Directory{}
		}
		d.Apply(u)
	}
	return d, nil
}

func (j *Journal) header() []byte { return []byte(j.Owner + "\n") }

// Store records an update that was applied to d. With durable, it waits for the disk. After an error, the next call
// writes the whole directory.
func (j *Journal) Store(d *Directory, u *Update, durable bool) error {
	line := u.Encode()
	if len(line) <= j.room && j.appendLine(line, durable) == nil {
		j.room -= len(line)
		return nil
	}
	j.room = 0
	text := append(j.header(), d.Snapshot().Encode()...)
	if err := replace.Atomically(j.Path, text, 0o600); err != nil {
		return err
	}
	j.room = len(text) + journalSlack
	return nil
}

func (j *Journal) appendLine(line []byte, durable bool) error {
	f, err := os.OpenFile(j.Path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(line); err == nil && durable {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// SyncJournal waits until the journal at a path is on disk, also if it was just rewritten.
func SyncJournal(path string) error {
	for _, name := range []string{path, filepath.Dir(path)} {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}
