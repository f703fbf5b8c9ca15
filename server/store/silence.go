package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
)

// silenceName is the name of the file that SaveSilence writes.
const silenceName = "silence.json"

// silence is the content of that file: how long nodes had been silent at a time.
type silence struct {
	Term  int64                           `json:"term,omitempty"`
	Epoch string                          `json:"epoch"`
	At    time.Time                       `json:"at"`
	Nodes map[model.NodeUID]time.Duration `json:"nodes"`
}

// SaveSilence stores how long nodes have been silent, for the next start of the server. The file is outside of the
// database and not synced. If it is missing after a power failure, every node gets the whole start-up grace.
func (s *Store) SaveSilence(at time.Time, nodes map[model.NodeUID]time.Duration) error {
	defer s.beginCall()()
	self := s.self.Load()
	text, err := json.Marshal(silence{self.term, self.epoch, at, nodes})
	if err != nil {
		return fmt.Errorf("save how long nodes have been silent: %w", err)
	}
	name := filepath.Join(s.o.Dir, silenceName)
	if err := replace.Unsynced(name, text); err != nil {
		// Deleting works on a full disk. An old file may contain nodes that have sent heartbeats since.
		return fmt.Errorf("save how long nodes have been silent: %w", errors.Join(err, os.RemoveAll(name)))
	}
	return nil
}

// EndSilence removes nodes from the data that SaveSilence stored, by appending their uids to the file.
func (s *Store) EndSilence(nodes []model.NodeUID) error {
	defer s.beginCall()()
	file, err := os.OpenFile(filepath.Join(s.o.Dir, silenceName), os.O_WRONLY|os.O_APPEND, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("save that nodes are no longer silent: %w", err)
	}
	err = errors.Join(json.NewEncoder(file).Encode(nodes), file.Close())
	if err != nil {
		return fmt.Errorf("save that nodes are no longer silent: %w", errors.Join(err, os.Remove(file.Name())))
	}
	return nil
}

// Silence returns the data of the last SaveSilence and its time. It returns nil when the data is unreadable or belongs
// to another epoch.
func (s *Store) Silence() (at time.Time, nodes map[model.NodeUID]time.Duration) {
	text, err := os.ReadFile(filepath.Join(s.o.Dir, silenceName))
	if err != nil {
		return time.Time{}, nil
	}
	var saved silence
	parts := json.NewDecoder(bytes.NewReader(text))
	if parts.Decode(&saved) != nil || saved.Epoch != s.self.Load().epoch {
		return time.Time{}, nil
	}
	if s.Applied() > 0 && saved.Term+1 != s.self.Load().term { // another server may have heard the nodes since
		return time.Time{}, nil
	}
	for parts.More() {
		var ended []model.NodeUID
		if parts.Decode(&ended) != nil {
			return time.Time{}, nil
		}
		for _, uid := range ended {
			delete(saved.Nodes, uid)
		}
	}
	return saved.At, saved.Nodes
}
