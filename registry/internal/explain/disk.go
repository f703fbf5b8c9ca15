package explain

import (
	"fmt"
	"strings"

	"github.com/muster-cloud/muster/model"
)

// SpareData is something that takes disk space, and that nothing uses.
type SpareData struct {
	Names     []string
	Bytes     int64
	IsPartial bool // some of it is not measured
}

func (d SpareData) describeSize() string {
	if d.IsPartial {
		return fmt.Sprintf("at least %d MiB", d.Bytes>>20)
	}
	return fmt.Sprintf("%d MiB", (d.Bytes+1<<20-1)>>20)
}

func (w answer) adviseOnUnusedImages() {
	if images := w.Facts.UnusedImages(); images.Bytes > 0 {
		w.advise(model.Remedy{
			Title: "Delete unused images",
			Text: "unused images take " + images.describeSize() + " on the server; " +
				"delete them, including those that you have built or imported: %s",
			Command: "muster image prune --all",
		})
	}
}

func (w answer) adviseOnKeptVolumes(n *model.Node) {
	kept := w.Facts.KeptVolumesOn(n)
	if len(kept.Names) == 0 {
		return
	}
	size := "take " + kept.describeSize()
	if kept.IsPartial && kept.Bytes == 0 {
		size = "are not measured yet"
	}
	w.advise(model.Remedy{
		Title:   "Delete kept volumes",
		Text:    "the volumes that restores and moves have kept on " + string(n.ID) + " " + size + "; once nobody needs them: %s",
		Command: "muster volume remove " + strings.Join(kept.Names[:min(len(kept.Names), model.MaxPage)], " "),
	})
}
