package mounts

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// positionAttribute is an extended attribute of a volume that was added for an image. It holds the volume's history as
// words, such as "back 5f0c91d2=front". Moves and backups carry it along with the data.
const positionAttribute = "trusted.muster.position"

// These are the sides that an added volume can have at a start.
const (
	inFront      = "front"  // it covers the owner's mount
	behindOwners = "hidden" // the owner's mount covers it
	noRival      = "back"   // no link leads both to one place, or the machine does not have the volume
	// guessed stays for as long as the two are rivals, so that a restart does not turn a guess into a fact.
	guessed = "guess"
)

const (
	// maxImages and maxHistoryBytes keep a history far below the 4 KiB that ext4 has for all attributes of a file.
	maxImages       = 32
	maxHistoryBytes = 1024
)

// position is what a start records about a volume that was added for an image.
type position struct {
	side     string
	image    string // from imageKey; empty: the volume has no rival
	isHidden bool   // the machine does not mount the volume
}

// history is what earlier starts have recorded about an added volume.
type history struct {
	last   string   // the side at the last start; empty: only older agents have used the volume
	images []string // KEY=SIDE for the images under which the volume had a rival, the latest first
}

// imageKey identifies the image of a machine on every node. The mounts are no part of the key, because a job, a test
// restore or a copy of the app has other mounts or volume names, and has to make the same choice.
func imageKey(r machine.Record) string {
	sum := sha256.Sum256([]byte(cmp.Or(r.Spec.ImageDigest, r.Spec.Image)))
	return hex.EncodeToString(sum[:4])
}

// sideOf returns inFront or behindOwners for an image under which the volume had a rival, or else "".
func (h history) sideOf(image string) string {
	for _, entry := range h.images {
		if side, found := strings.CutPrefix(entry, image+"="); found {
			return side
		}
	}
	return ""
}

// textWith returns the value of positionAttribute after another start.
func (h history) textWith(p position) string {
	words := []string{p.side}
	if p.image != "" {
		side := inFront
		if p.isHidden {
			side = behindOwners
		}
		words = append(words, p.image+"="+side)
	}
	for _, entry := range h.images {
		if !strings.HasPrefix(entry, p.image+"=") && len(words) <= maxImages {
			words = append(words, entry)
		}
	}
	return strings.Join(words, " ")
}

// readHistory returns the history of an added volume.
//
// A copy by rsync -a has no attributes. So a hidden volume also has the sticky bit, as a placeholder has: the bit has
// no effect in a directory with one writer, and no app sees it.
func readHistory(volume string) history {
	text := make([]byte, maxHistoryBytes)
	if n, err := unix.Lgetxattr(volume, positionAttribute, text); err == nil {
		last, images, _ := strings.Cut(string(text[:n]), " ")
		return history{last: last, images: strings.Fields(images)}
	}
	if info, err := os.Lstat(volume); err == nil && machine.IsPlaceholder(info) {
		return history{last: noRival}
	}
	return history{}
}

// writePosition ignores errors: a machine must start with a full disk too, and on a file system without attributes.
func writePosition(volume string, p position) {
	info, err := os.Lstat(volume)
	if err != nil || !info.IsDir() {
		return
	}
	hasBit, needsBit := machine.IsPlaceholder(info), p.isHidden && p.side != guessed
	if hasOneWriter := info.Mode().Perm()&0o022 == 0; hasOneWriter && hasBit != needsBit {
		_ = os.Chmod(volume, info.Mode()^os.ModeSticky)
	}
	_ = unix.Lsetxattr(volume, positionAttribute, []byte(readHistory(volume).textWith(p)), 0)
}

// recordPositions calls write for each volume that was added for the present or an earlier image of a machine. It does
// so also for a volume without a rival, because the next image may bring a link. It leaves out the volumes that a job
// borrows from its app, because the app may be running on them.
func recordPositions(state string, r machine.Record, requested []*Mount, write func(volume string, p position)) {
	for _, m := range requested {
		if m.role == namedVolume {
			_ = os.Remove(idleMark(state, m.Volume))
		}
		if m.isForImage && isNamedAfterMachine(r, m.Volume, m.Path) {
			write(m.Source, m.position)
			writeAddedPath(m)
		}
	}
	if r.Spec.App == "" || !slices.ContainsFunc(requested, (*Mount).isOwnersData) {
		return
	}
	// After a rollback to an image without the VOLUME, a replica writes to the owner's mount again.
	dir := filepath.Join(state, "volumes")
	volumes, _ := os.ReadDir(dir)
	for _, volume := range volumes {
		if !r.Spec.Uses(volume.Name()) && wasAddedForReplica(state, r, volume.Name()) {
			write(filepath.Join(dir, volume.Name()), position{side: noRival, isHidden: true})
		}
	}
}

// NoteOlderImageVolumes records the positions of the added volumes in the machines that an older agent has started.
// It has to run before a machine or a volume is created.
func NoteOlderImageVolumes(state string, machines []machine.Machine) {
	listIdleVolumes(state, machines)
	writeIfMissing := func(volume string, p position) {
		if readHistory(volume).last == "" {
			writePosition(volume, p)
		}
	}
	for _, m := range machines {
		r, err := m.Record()
		if err != nil {
			continue
		}
		reopenChoiceAfterDowngrade(m, r)
		if requested, err := findOlderPositions(m.State, r); err == nil {
			recordPositions(m.State, r, requested, writeIfMissing)
		}
	}
}

// reopenChoiceAfterDowngrade lets the files decide again if a machine has mounted a volume that is recorded as hidden.
// That happens if the agent was downgraded for a while, and the app may then have written to that volume.
func reopenChoiceAfterDowngrade(m machine.Machine, r machine.Record) {
	progress, _ := m.Progress()
	for _, added := range listMounts(r, sourcesOnNode(r)) {
		wasMounted := added.isForImage && progress.MountTargets[added.Path] != ""
		if wasMounted && readHistory(added.Source).last == behindOwners {
			writePosition(added.Source, position{side: noRival})
		}
	}
}

// findOlderPositions returns the mounts of a machine. It looks at the image only if a position is missing.
func findOlderPositions(state string, r machine.Record) ([]*Mount, error) {
	requested := listMounts(r, sourcesOnNode(r))
	lacksPosition := func(m *Mount) bool { return m.isForImage && readHistory(m.Source).last == "" }
	if !slices.ContainsFunc(requested, lacksPosition) || !slices.ContainsFunc(requested, (*Mount).isOwnersData) {
		return requested, nil
	}
	image, done, err := machine.ViewImage(r.Root, r.Lower)
	if err != nil {
		return nil, err
	}
	defer done()
	p := planOnImage(state, image, r)
	if err := p.tree.placeMounts(); err != nil {
		return nil, err
	}
	for _, added := range p.tree.mounts {
		switch owners := p.rivalOf(added); {
		case owners == nil:
		case wasInFrontUnderOlderAgent(added, owners):
			added.position = position{side: inFront, image: imageKey(r)}
		default:
			added.position = position{side: behindOwners, image: imageKey(r), isHidden: true}
		}
	}
	return p.tree.mounts, nil
}
