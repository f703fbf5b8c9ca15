package nudgeport

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/muster-cloud/muster/agent/internal/identity"
	"github.com/muster-cloud/muster/model"
)

const (
	maxNudge     = 4 << 10 // bytes
	nudgeTimeout = 5 * time.Second
)

// nudge is the message of a registry after the desired state of an instance has changed.
type nudge struct {
	Instance        model.InstanceID `json:"instance"`
	DesiredRevision int64            `json:"desiredRevision"`
	Incarnation     int64            `json:"incarnation"`
}

// Node is what the handler knows of its agent. All fields are required.
type Node struct {
	ID model.NodeID
	// Identity returns false while the agent is still starting.
	Identity func() (identity.Identity, bool)
	// Nudged is called with the desired revision in each nudge for this incarnation.
	Nudged func(revision int64)
}

// Handler serves the agent's port: nudges, /healthz and /identity. It reveals nothing about the instances on the node.
func (n Node) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /instances/{id}/provision", n.provision)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /identity", n.serveIdentity)
	return mux
}

// provision handles a nudge. It only triggers a fetch from the agent's own registry, so the sender need not be trusted.
func (n Node) provision(w http.ResponseWriter, r *http.Request) {
	var notification nudge
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxNudge)).Decode(&notification); err != nil {
		if _, large := errors.AsType[*http.MaxBytesError](err); large {
			writeError(w, http.StatusRequestEntityTooLarge, model.Limit, "a notification has at most 4 KiB")
			return
		}
		writeError(w, http.StatusBadRequest, model.Invalid,
			`a notification is JSON such as {"instance": "i-1", "desiredRevision": 7, "incarnation": 2}`)
		return
	}
	if string(notification.Instance) != r.PathValue("id") {
		writeError(w, http.StatusBadRequest, model.Invalid, "the path and the body name different instances")
		return
	}
	self, ok := n.Identity()
	if !ok || notification.Incarnation != self.Incarnation {
		writeError(w, http.StatusConflict, model.Conflict, "this agent has another incarnation: read its registration")
		return
	}
	n.Nudged(notification.DesiredRevision)
	w.WriteHeader(http.StatusAccepted)
}

// serveIdentity returns the IDs and the incarnation of the node.
func (n Node) serveIdentity(w http.ResponseWriter, _ *http.Request) {
	self, ok := n.Identity()
	if !ok {
		writeError(w, http.StatusServiceUnavailable, model.Unavailable, "the agent is still starting: try again")
		return
	}
	writeJSON(w, http.StatusOK, struct {
		UID         model.NodeUID `json:"uid"`
		ID          model.NodeID  `json:"id"`
		Incarnation int64         `json:"incarnation"`
	}{self.UID, n.ID, self.Incarnation})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the caller may be gone
}

func writeError(w http.ResponseWriter, status int, code model.Code, message string) {
	writeJSON(w, status, struct {
		Code    model.Code `json:"code"`
		Message string     `json:"message"`
	}{code, message})
}
