// Package grouprecord stores to which group of servers a server belongs, and which groups a recovery has replaced.
// Clients learn the replaced groups from each response, and then refuse the outdated servers if these start again.
package grouprecord

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/internal/sys/replace"
)

// groupsFile is in the data directory. It outlasts a membership, and is not part of backups.
const groupsFile = "groups.json"

// Record has ids of groups of servers.
type Record struct {
	Own      string   `json:"own,omitempty"`      // for a recovery after the membership was lost
	Replaced []string `json:"replaced,omitempty"` // by recoveries
}

// Read returns an empty record if the file is missing or damaged. Clients keep what they have learned.
func Read(dir string) (r Record) {
	text, _ := os.ReadFile(filepath.Join(dir, groupsFile))
	if json.Unmarshal(text, &r) != nil {
		return Record{}
	}
	return r
}

func (r Record) save(dir string) error {
	text, _ := json.Marshal(r) // only texts
	if err := replace.File(filepath.Join(dir, groupsFile), text); err != nil {
		return err
	}
	// Root may recover the directory of another user, who must be able to read the file.
	return errors.Join(os.Chmod(filepath.Join(dir, groupsFile), 0o644), replace.SyncDir(dir))
}

// MarkReplaced records that a recovery replaces a group.
func MarkReplaced(dir, group string) error {
	r := Read(dir)
	r.Replaced = takeover.Merge(r.Replaced, []string{group})
	return r.save(dir)
}

// SetOwn stores the group of which the server in a data directory is a member.
func (r *Record) SetOwn(dir, group string) error {
	if slices.Contains(r.Replaced, group) { // its recovery has failed, and it starts as a member again
		r.Replaced = slices.DeleteFunc(r.Replaced, func(other string) bool { return other == group })
	} else if r.Own == group {
		return nil
	}
	r.Own = group
	return r.save(dir)
}
