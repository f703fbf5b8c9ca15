// Package keptlog keeps the logs of removed machines for a short time.
//
// The command of an ephemeral instance can end, and its container be removed, before any client has asked for its
// output. So the agent copies the log into a file first. The file outlasts a restart of the agent, but is not synced,
// and so may not outlast a power failure.
package keptlog

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/sys/delay"
)

const (
	// directory is in the agent's state directory, and has one file for each machine.
	directory = "kept-logs"
	// headerSize is the size of the start of each file: the offset of its first byte in the log.
	headerSize = 8
	// sweepPause is the least time between two searches for expired files, so that many files share one search.
	sweepPause = 5 * time.Second
)

// Store has the kept logs of a node. Its methods are safe for concurrent use.
type Store struct {
	dir   string
	ttl   time.Duration
	added loop.Signal
}

// New returns a store that keeps each log for ttl. It creates its directory in stateDir when it keeps the first log.
func New(stateDir string, ttl time.Duration) *Store {
	return &Store{dir: filepath.Join(stateDir, directory), ttl: ttl, added: loop.NewSignal()}
}

// Keep copies all that the driver has of a machine's log. It returns driver.ErrNotFound if the machine is gone.
func (s *Store) Keep(ctx context.Context, logs driver.Logs, machine string) error {
	// A driver retains little more than LogKept, so the limit only bounds the file.
	part, err := logs.ReadLog(ctx, machine, driver.LogRead{Limit: 16 * driver.LogKept})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	defer s.added.Raise() // a file that is left incomplete expires too
	path := s.path(machine)
	incomplete := path + ".new"
	content := append(binary.BigEndian.AppendUint64(nil, uint64(part.Offset)), part.Data...)
	if err := os.WriteFile(incomplete, content, 0o600); err != nil {
		return err
	}
	if err := os.Chtimes(incomplete, time.Time{}, time.Now()); err != nil { // by the clock that Run reads
		return err
	}
	return os.Rename(incomplete, path)
}

func (s *Store) path(machine string) string { return filepath.Join(s.dir, filepath.Base(machine)) }

// Read returns a part of a kept log, as driver.Logs does. found is false if the store has no readable log of the machine.
func (s *Store) Read(machine string, r driver.LogRead) (_ driver.LogPart, found bool) {
	content, err := os.ReadFile(s.path(machine))
	if err != nil || len(content) < headerSize {
		return driver.LogPart{}, false
	}
	start, text := int64(binary.BigEndian.Uint64(content)), content[headerSize:]
	size := int64(len(text))
	from := min(max(r.Offset-start, 0), size)
	if r.Offset < 0 {
		from = int64(startOfTail(text, r.Tail))
	}
	data := text[from:min(from+int64(r.Limit), size)]
	return driver.LogPart{Offset: start + from, Data: data, End: start + size, Ended: len(data) == 0}, true
}

// startOfTail returns the index at which the last lines of a text begin. A negative number selects all lines.
func startOfTail(text []byte, lines int) int {
	if lines < 0 {
		return 0
	}
	at := len(text)
	for ; lines > 0 && at > 0; lines-- {
		at = bytes.LastIndexByte(text[:at-1], '\n') + 1
	}
	return at
}

// Run deletes the logs that have expired, including those of an earlier agent, until ctx ends.
func (s *Store) Run(ctx context.Context) {
	for {
		next, isEmpty := s.deleteExpired()
		if isEmpty && !s.added.Wait(ctx) {
			return
		}
		if !delay.Sleep(ctx, max(next, sweepPause)) {
			return
		}
	}
}

// deleteExpired returns the time until the next file expires.
func (s *Store) deleteExpired() (next time.Duration, isEmpty bool) {
	entries, _ := os.ReadDir(s.dir) // it is missing until the first log
	next, isEmpty = s.ttl, true
	for _, entry := range entries {
		info, err := entry.Info()
		if err != nil {
			continue // renamed meanwhile, which raises added
		}
		left := s.ttl - time.Since(info.ModTime()).Abs() // the clock may have been set back
		if left <= 0 && os.Remove(filepath.Join(s.dir, entry.Name())) == nil {
			continue
		}
		next, isEmpty = min(next, left), false
	}
	return next, isEmpty
}
