package explain

import (
	"slices"

	"github.com/muster-cloud/muster/model"
)

// explainVolumes adds the missing volumes of an app, and the warnings about its volumes.
func (w answer) explainVolumes(a *model.App) {
	for _, o := range w.Facts.VolumeRecordsOf(a) {
		n := w.View.NodeByUID(o.Home)
		if n == nil || n.Status != model.Healthy {
			continue
		}
		for _, c := range n.Conditions {
			if c.Code == model.MissingVolume && c.Object == o.Name {
				w.Well = false
				if a.WaitingReplicas == 0 { // otherwise its status says so
					w.because("%s", c.Message)
				}
				w.adviseOnMissingVolume(n, c)
			}
		}
	}
	for _, warning := range w.Facts.WarningsOf(a) {
		w.because("%s. To avoid that, %s. If it is intended, %s", warning.Message, warning.Avoid, warning.Acknowledge)
	}
}

// adviseOnMissingVolume adds the remedies for the condition VOLUME_MISSING.
func (w answer) adviseOnMissingVolume(n *model.Node, c model.NodeCondition) {
	if user := w.View.UserOfFormerDirectory(n, c.Object); user != nil {
		w.advise(model.Remedy{
			Title: "Put the directory of " + c.Object + " back",
			Text: "put the former directory of " + c.Object + " back on " + n.Hostname + ", or stop " + user.Name +
				" and copy its files again",
		})
		return
	}
	o := n.VolumeIdentity(c.Object)
	if !o.Mounted && (o.Empty || !o.Swapped) {
		w.advise(model.Remedy{
			Title:   "Mount the disk of " + c.Object,
			Text:    "mount the disk of " + c.Object + " on " + n.Hostname + ". If /etc/fstab lists it, as root: %s",
			Command: "mount -a",
			Host:    n.Hostname,
		})
	}
	if slices.Contains(n.Volumes, c.Object) && !o.Empty {
		w.advise(model.Remedy{
			Title:    "Accept the directory as " + c.Object,
			Text:     "if you have replaced its directory on purpose, and that has the newest files: %s",
			Command:  "muster volume accept " + c.Object + " --node " + string(n.ID),
			Mutation: Mutation("acceptVolume", "name", c.Object, "nodeId", n.ID),
			Affects:  "apps and backups use that directory in place of the former data of " + c.Object,
		})
	}
}
