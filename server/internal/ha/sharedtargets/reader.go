package sharedtargets

import (
	"cmp"
	"encoding/json"
	"net/http"
	"sync"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/quorum"
	"github.com/muster-cloud/muster/server/internal/respond"
)

// Path is the call by which the leader has a member read a marker in a target of backups.
const Path = quorum.Prefix + "marker"

type markerRequest struct {
	Flag, Name string
	Directory  string // set through the API in place of the flag; empty for none
}

// Reader reads markers for the leader. It must not be copied after its first use.
type Reader struct {
	Places map[string]string // this server's destinations, by flag

	reading sync.Mutex
}

// ServeHTTP answers with the reason why this server cannot read a marker, or with an empty text.
func (m *Reader) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request markerRequest
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		respond.Error(w, model.Errorf(model.Invalid, "read the request: %w", err))
		return
	}
	if !m.reading.TryLock() { // each read of a mount that hangs would cost a thread
		respond.Result(w, "an earlier read has not ended", nil)
		return
	}
	defer m.reading.Unlock()
	reason := ""
	place := cmp.Or(request.Directory, m.Places[request.Flag])
	if place != "" { // otherwise the settings are reported to differ
		if err := backup.ReadMarker(r.Context(), place, request.Name); model.CodeOf(err) == model.NotFound {
			reason = "it does not see a file that the leader has written there"
		} else if err != nil {
			reason = err.Error()
		}
	}
	respond.Result(w, reason, nil)
}
