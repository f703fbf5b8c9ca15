package explain

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

const mebibyte = 1 << 20

// SpareData is something that takes disk space, and that nothing uses.
type SpareData struct {
	Names     []string
	Bytes     int64
	IsPartial bool // some of it is not measured
}

func (d SpareData) describeSize() string {
	if d.IsPartial {
		return fmt.Sprintf("at least %d MiB", d.Bytes/mebibyte)
	}
	return fmt.Sprintf("%d MiB", (d.Bytes+mebibyte-1)/mebibyte)
}

// DiskShare compares muster's data on a disk with all that is stored there, in bytes.
type DiskShare struct {
	Path      string // the data directory, for the server
	Own, Used int64
	IsPartial bool // some of muster's data is not measured
	Hangs     bool // the disk does not respond, so nothing is measured
}

// stateParts returns the parts of a node's state directory that its agent names only if they are disks of their own.
func stateParts() []string { return []string{"disks", "volumes", "images", "machines"} }

// explainDiskShare says how much of a disk that lacks space is taken by some data of muster.
func (w Answer) explainDiskShare(data string, share DiskShare, lack model.Reason) {
	lacksInodes := lack.Code == model.BecauseNoInodes || lack.Code == model.BecauseInodesExhausted
	isOnOtherDisks := share.Own > share.Used || slices.Contains(stateParts(), path.Base(lack.Subject))
	if share.Used < mebibyte || lacksInodes || isOnOtherDisks {
		return
	}
	own := SpareData{Bytes: share.Own, IsPartial: share.IsPartial}.describeSize()
	switch {
	case share.Own >= mebibyte:
	case share.IsPartial:
		return
	default:
		own = "less than 1 MiB"
	}
	w.AddReason("%s take %s of the %d MiB in use there", data, own, share.Used/mebibyte)
}

func (w Answer) adviseOnServerDisk() {
	share := w.Facts.ServerDiskShare()
	if share.Hangs {
		w.Advise(model.Remedy{
			Title: "Repair the storage",
			Text: "make the disk of the server's data directory respond again; the server then continues by itself. " +
				"The kernel's log may name the fault: %s",
			Command: "journalctl -k -n 50",
			Host:    theServer,
		})
		return
	}
	w.explainDiskShare("the server's own files", share, model.Reason{})
	remedy := model.Remedy{
		Title:   "Check the disk",
		Text:    "free space on the disk of the server's data directory, or repair it: %s",
		Command: "df -h",
		Host:    theServer,
	}
	if share.Path != "" {
		remedy.Text = "free space on the disk of the server's data directory, or repair it; this shows what fills it: %s"
		remedy.Command = phrase.FindLargeDirectories(share.Path)
	}
	w.Advise(remedy)
	w.adviseOnUnusedImages()
}

func (w Answer) adviseOnUnusedImages() {
	if images := w.Facts.UnusedImages(); images.Bytes > 0 {
		w.Advise(model.Remedy{
			Title: "Delete unused images",
			Text: "unused images take " + images.describeSize() + " on the server; " +
				"delete them, including those that you have built or imported: %s",
			Command: "muster image prune --all",
		})
	}
}

func (w Answer) adviseOnKeptVolumes(n *model.Node) {
	kept := w.Facts.KeptVolumesOn(n)
	freesNothing := kept.Bytes < mebibyte && !kept.IsPartial
	if len(kept.Names) == 0 || freesNothing {
		return
	}
	size := "take " + kept.describeSize()
	if kept.Bytes < mebibyte {
		size = "are not measured yet"
	}
	w.Advise(model.Remedy{
		Title:   "Delete kept volumes",
		Text:    "the volumes that restores and moves have kept on " + string(n.ID) + " " + size + "; once nobody needs them: %s",
		Command: "muster volume remove " + strings.Join(kept.Names[:min(len(kept.Names), model.MaxPage)], " "),
	})
}
