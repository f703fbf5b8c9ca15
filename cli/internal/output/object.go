package output

import (
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// AppPath returns the name of an app as commands accept it, with its project if necessary.
func AppPath(o *client.App) string { return model.AppPath(o.Project, o.Name) }

// FormatEvidence lists what the server observed of an unhealthy object. The reason is included only if it differs from
// the status reason.
func FormatEvidence(e *client.Evidence, reason string) []string {
	if e == nil {
		return nil
	}
	out := []string{"last heartbeat", FormatOptionalTime(e.LastBeat)}
	if e.Reason != reason {
		out = append([]string{"unhealthy because", e.Reason}, out...)
	}
	if e.Silence != nil {
		out = append(out, "silence", e.Silence.Round(100*time.Millisecond).String())
	}
	out = append(out, "missed heartbeats", FormatOptionalInt(e.MissedBeats))
	if e.ClockSkew != nil {
		out = append(out, "clock skew", skew(*e.ClockSkew))
	}
	return out
}

// NodeOf returns the id of an instance's node, or an empty string if it has none.
func NodeOf(i *client.Instance) string {
	if i.Node == nil {
		return ""
	}
	return string(i.Node.ID)
}
