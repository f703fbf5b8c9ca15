package shim

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
)

// UnsavedRoot has the records that the disk has refused, each below its path on the disk.
const UnsavedRoot = "/run/muster-agent/unsaved"

// Files in a Dir.
const (
	StopFile    = "stop.json"    // has a StopOrder
	BootingFile = "booting"      // exists until the systemd of a machine has completed the boot
	OutcomeFile = "outcome.json" // has an Outcome until the end is recorded
)

// Dir is the directory of a machine or of a service's process.
type Dir string

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// OpenLog opens the console log for appending.
func (d Dir) OpenLog() (*os.File, error) {
	return os.OpenFile(d.path("console.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
}

// SaveOutcome stores an outcome, without syncing it.
func (d Dir) SaveOutcome(o Outcome) error { return d.replace(OutcomeFile, o) }

// Outcome returns the stored outcome of a process, and whether there is one.
func (d Dir) Outcome(main Process) (o Outcome, found bool) {
	err := d.read(OutcomeFile, &o)
	return o, err == nil && o.Main == main
}

func (d Dir) read(name string, into any) error {
	text, err := os.ReadFile(UnsavedRoot + d.path(name))
	if err != nil {
		text, err = os.ReadFile(d.path(name))
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// replace atomically replaces a file. A full disk has room only in the old file, which is then overwritten.
func (d Dir) replace(name string, from any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	path := d.path(name)
	if err = os.WriteFile(path+".new", text, 0o600); err == nil {
		return os.Rename(path+".new", path)
	}
	_ = os.Remove(path + ".new") // it may not exist
	f, missing := os.OpenFile(path, os.O_WRONLY, 0)
	if missing != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Truncate(int64(len(text))), f.Close())
}
