package server

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"

	"github.com/muster-cloud/muster/internal/protocol/takeover"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// groupsFile is in the data directory. It outlasts a membership, and is not part of backups.
const groupsFile = "groups.json"

// groupRecord has ids of groups of servers.
type groupRecord struct {
	Own      string   `json:"own,omitempty"`      // for a recovery after the membership was lost
	Replaced []string `json:"replaced,omitempty"` // by recoveries
}

// readGroupRecord returns an empty record if the file is missing or damaged. Clients keep what they have learned.
func readGroupRecord(dir string) (r groupRecord) {
	text, _ := os.ReadFile(filepath.Join(dir, groupsFile))
	if json.Unmarshal(text, &r) != nil {
		return groupRecord{}
	}
	return r
}

func (r groupRecord) save(dir string) error {
	text, _ := json.Marshal(r) // only texts
	if err := replace.File(filepath.Join(dir, groupsFile), text); err != nil {
		return err
	}
	// Root may recover the directory of another user, who must be able to read the file.
	return errors.Join(os.Chmod(filepath.Join(dir, groupsFile), 0o644), replace.SyncDir(dir))
}

// markReplaced records that a recovery replaces a group.
func markReplaced(dir, group string) error {
	r := readGroupRecord(dir)
	r.Replaced = takeover.Merge(r.Replaced, []string{group})
	return r.save(dir)
}

// recordGroup stores the group of which this server is a member.
func (s *Server) recordGroup(id string) {
	if slices.Contains(s.groups.Replaced, id) { // its recovery has failed, and it starts as a member again
		s.groups.Replaced = slices.DeleteFunc(s.groups.Replaced, func(other string) bool { return other == id })
	} else if s.groups.Own == id {
		return
	}
	s.groups.Own = id
	if err := s.groups.save(s.options.DataDir); err != nil {
		s.log.Warn("the group of this server was not recorded", "err", err)
	}
}

// nameReplaced tells a client which servers it must no longer use.
func (s *Server) nameReplaced(h http.Header) { takeover.SetReplaced(h, s.groups.Replaced) }

// isReplaced reports whether the caller has seen a recovered server that replaces a group.
func isReplaced(r *http.Request, g *quorum.Group) bool {
	return slices.Contains(takeover.Replaced(r.Header), g.Self().GroupID())
}

// refuseAsReplaced refuses only this request, because its caller is not authenticated.
func (s *Server) refuseAsReplaced(w http.ResponseWriter, r *http.Request) {
	refusal := model.Errorf(model.Unavailable, "the server %s was replaced by muster server recover, and its data is "+
		"out of date: use the recovered server. Stop this one, empty its data directory, and let it join again",
		s.group.Load().Self().ID.Name())
	s.warnedOfRecovery.Do(func() {
		s.log.Warn("a client knows a recovered server", "from", r.RemoteAddr, "reason", refusal.Message)
	})
	w.Header().Set(takeover.FormerHeader, "true")
	if r.URL.Path == "/readyz" {
		writeProbe(w, http.StatusServiceUnavailable, refusal.Message)
		return
	}
	writeError(w, refusal)
}

// transferError lets a client tell from the error of a transfer whether the next leader may accept it.
func (t *leaderTerm) transferError(e *model.Error) *model.Error {
	switch leads := t.leading() == t; {
	case t.group.Load() == nil:
	case !leads && e.Code == model.Internal:
		return model.Errorf(model.Unavailable, "this server is no longer the leader: try again")
	case leads && e.Code == model.Unavailable:
		marked := *e
		marked.Details = map[string]any{takeover.ByLeaderDetail: true}
		maps.Copy(marked.Details, e.Details)
		return &marked
	}
	return e
}
