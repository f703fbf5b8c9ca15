package explain

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// AdviseOnEndedKey reports whether a node, which may be nil, is silent because its key was revoked or has expired. It
// then names the key and the way back. The machine still has its data, so callers advise no recovery from backups.
func (w Answer) AdviseOnEndedKey(n *model.Node) bool {
	key := w.keyThatSilenced(n)
	if key == nil {
		return false
	}
	how := "has expired"
	if key.RevokedAt != nil {
		how = "was revoked"
	}
	cause := fmt.Sprintf("the server refuses the agent of node %s, because its key %s (%s) %s",
		n.ID, key.ID, key.Name, how)
	if !w.HasSaid(cause) {
		w.AddReason("%s", cause)
	}
	if key.NodeUID == "" {
		w.Advise(model.Remedy{
			Title:   "Create a key",
			Text:    "create a new key, and start the agent on " + n.Hostname + " with it: %s",
			Command: fmt.Sprintf("muster key create node-%s --role NODE --node %[1]s", n.ID),
		})
		return true
	}
	w.Advise(model.Remedy{
		Title:   "Forget " + string(n.ID),
		Text:    "to let the machine join again with its instances and volumes, first free its name: %s",
		Command: fmt.Sprintf("muster node forget %s --acknowledge %s:%[1]s", n.ID, model.WarnNodeInUse),
	})
	w.Advise(model.Remedy{Title: "Create a token", Text: "then create a token: %s", Command: "muster token create"})
	w.Advise(model.Remedy{
		Title:   "Join again",
		Text:    "then stop the agent on " + n.Hostname + ", and run there as root: %s",
		Command: "muster agent --join TOKEN@HOST",
		Host:    n.Hostname,
	})
	return true
}

// keyThatSilenced is state.KeyThatSilenced without a key that was created by hand, and merely matches the name of a node
// whose agent was heard after the key had ended.
func (w Answer) keyThatSilenced(n *model.Node) *model.AccessKey {
	key := state.KeyThatSilenced(w.View, n)
	if key == nil || key.NodeUID != "" {
		return key
	}
	if seenAt := w.Facts.LastSeen(n); seenAt.IsZero() || seenAt.After(*state.EndOf(key)) {
		return nil
	}
	return key
}
