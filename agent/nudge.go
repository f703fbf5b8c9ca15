package agent

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/muster-cloud/muster/internal/protocol/agentport"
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

// Handler serves the agent's port: nudges, /healthz and /identity. It reveals nothing about the instances on the node.
func (a *Agent) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /instances/{id}/provision", a.provision)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /identity", a.identify)
	return mux
}

// provision handles a nudge. It only triggers a fetch from the agent's own registry, so the sender need not be trusted.
func (a *Agent) provision(w http.ResponseWriter, r *http.Request) {
	var n nudge
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxNudge)).Decode(&n); err != nil {
		if _, large := errors.AsType[*http.MaxBytesError](err); large {
			refuse(w, http.StatusRequestEntityTooLarge, model.Limit, "a notification has at most 4 KiB")
			return
		}
		refuse(w, http.StatusBadRequest, model.Invalid,
			`a notification is JSON such as {"instance": "i-1", "desiredRevision": 7, "incarnation": 2}`)
		return
	}
	if string(n.Instance) != r.PathValue("id") {
		refuse(w, http.StatusBadRequest, model.Invalid, "the path and the body name different instances")
		return
	}
	is, ok := a.identity()
	if !ok || n.Incarnation != is.Incarnation {
		refuse(w, http.StatusConflict, model.Conflict, "this agent has another incarnation: read its registration")
		return
	}
	a.mu.Lock()
	stale := a.state.desired != nil && a.state.desired.DesiredRevision == n.DesiredRevision
	a.mu.Unlock()
	if !stale {
		a.fetchDue.Raise()
	}
	w.WriteHeader(http.StatusAccepted)
}

// TakeNudge reports whether a request of the server is a nudge, and then has the assignments fetched. It is for programs
// that receive the agent's requests themselves.
func (a *Agent) TakeNudge(request model.AgentRequest) bool {
	if request.ID != agentport.NudgeID {
		return false
	}
	a.fetchDue.Raise()
	return true
}

// identify returns the IDs and the incarnation of the node.
func (a *Agent) identify(w http.ResponseWriter, _ *http.Request) {
	is, ok := a.identity()
	if !ok {
		refuse(w, http.StatusServiceUnavailable, model.Unavailable, "the agent is still starting: try again")
		return
	}
	answer(w, http.StatusOK, struct {
		UID         model.NodeUID `json:"uid"`
		ID          model.NodeID  `json:"id"`
		Incarnation int64         `json:"incarnation"`
	}{is.UID, a.o.ID, is.Incarnation})
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the caller may be gone
}

func refuse(w http.ResponseWriter, status int, code model.Code, message string) {
	answer(w, status, struct {
		Code    model.Code `json:"code"`
		Message string     `json:"message"`
	}{code, message})
}
