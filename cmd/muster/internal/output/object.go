package output

import (
	"cmp"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// AppPath returns the name of an app as commands accept it, with its project if necessary.
func AppPath(o *client.App) string { return model.AppPath(o.Project, o.Name) }

// NodeOf returns the id of an instance's node, or an empty string if it has none.
func NodeOf(i *client.Instance) string {
	if i.Node == nil {
		return ""
	}
	return string(i.Node.ID)
}

// AppState returns the word that `muster why` has for an app, or else its status.
func AppState(o *client.App) string { return cmp.Or(o.State, string(o.Status)) }

// AppReason returns why an app is in that state, or "".
func AppReason(o *client.App) string { return cmp.Or(o.StateReason, o.StatusReason) }
