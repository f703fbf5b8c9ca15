package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// positionAttribute is an extended attribute of a volume that was added for an image. It says whether that volume
// covered a mount of the owner at the last start. Moves and backups carry it along with the data.
const positionAttribute = "trusted.muster.position"

const (
	inFront    = "front"
	notInFront = "back"
	// guessed stays until only one of the two has files, so that a restart does not turn a guess into a fact.
	guessed = "guess"
)

// position is what a start records about a volume that was added for an image.
type position struct {
	side     string // the value of positionAttribute
	isHidden bool   // the machine does not mount the volume
}

// readPosition returns "" for a volume that only older agents have used.
//
// A copy by rsync -a has no attributes. So a hidden volume also has the sticky bit, as a placeholder has: the bit has
// no effect in a directory with one writer, and no app sees it.
func readPosition(volume string) string {
	text := make([]byte, len(inFront))
	if n, err := unix.Lgetxattr(volume, positionAttribute, text); err == nil {
		return string(text[:n])
	}
	if info, err := os.Lstat(volume); err == nil && machine.IsPlaceholder(info) {
		return notInFront
	}
	return ""
}

// writePosition ignores errors: a machine must start with a full disk too, and on a file system without attributes.
func writePosition(volume string, p position) {
	info, err := os.Lstat(volume)
	if err != nil || !info.IsDir() {
		return
	}
	hasBit, needsBit := machine.IsPlaceholder(info), p.isHidden && p.side == notInFront
	if hasOneWriter := info.Mode().Perm()&0o022 == 0; hasOneWriter && hasBit != needsBit {
		_ = os.Chmod(volume, info.Mode()^os.ModeSticky)
	}
	_ = unix.Lsetxattr(volume, positionAttribute, []byte(p.side), 0)
}

// recordPositions calls write for each volume that was added for the present or an earlier image of a machine. It does
// so also if no link makes it compete with a mount of the owner, because the next image may bring one. The app can
// write to both until then, and if it has, the owner's mount wins.
func recordPositions(state string, r machine.Record, requested []*Mount, write func(volume string, p position)) {
	for _, m := range requested {
		if m.isForImage {
			write(m.Source, m.position)
		}
	}
	if r.Spec.App == "" || !slices.ContainsFunc(requested, (*Mount).isOwnersData) {
		return
	}
	// After a rollback to an image without the VOLUME, a replica writes to the owner's mount again.
	prefix := strings.ToLower(strings.TrimPrefix(r.Spec.Project+"."+r.Spec.Hostname+"-", "."))
	dir := filepath.Join(state, "volumes")
	volumes, _ := os.ReadDir(dir)
	for _, volume := range volumes {
		rest, hasPrefix := strings.CutPrefix(strings.ToLower(volume.Name()), prefix)
		isOfOtherApp := strings.IndexFunc(rest, unicode.IsDigit) == 0 // one whose name ends with a number
		// A volume such as NAME.kept-* keeps the position of its own last start.
		isSetAside := strings.Contains(rest, ".")
		if hasPrefix && !isOfOtherApp && !isSetAside && !r.Spec.Uses(volume.Name()) {
			write(filepath.Join(dir, volume.Name()), position{side: notInFront, isHidden: true})
		}
	}
}

// NoteOlderImageVolumes records the positions of the added volumes in the machines that an older agent has started.
func NoteOlderImageVolumes(machines []machine.Machine) {
	writeIfMissing := func(volume string, p position) {
		if readPosition(volume) == "" {
			writePosition(volume, p)
		}
	}
	for _, m := range machines {
		r, err := m.Record()
		if err != nil {
			continue
		}
		if requested, err := findOlderPositions(m.State, r); err == nil {
			recordPositions(m.State, r, requested, writeIfMissing)
		}
	}
}

// findOlderPositions returns the mounts of a machine. It looks at the image only if a position is missing.
func findOlderPositions(state string, r machine.Record) ([]*Mount, error) {
	requested := listMounts(r, sourcesOnNode(r))
	lacksPosition := func(m *Mount) bool { return m.isForImage && readPosition(m.Source) == "" }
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
			added.position.side = inFront
		default:
			added.position.isHidden = true
		}
	}
	return p.tree.mounts, nil
}
