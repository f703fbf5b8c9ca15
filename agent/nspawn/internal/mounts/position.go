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
)

// readPosition returns "" for a volume that only older agents have used.
func readPosition(volume string) string {
	text := make([]byte, len(inFront))
	n, _ := unix.Lgetxattr(volume, positionAttribute, text)
	return string(text[:max(n, 0)])
}

// writePosition ignores errors: a machine must start with a full disk too, and on a file system without attributes.
func writePosition(volume, position string) {
	if readPosition(volume) != position {
		_ = unix.Lsetxattr(volume, positionAttribute, []byte(position), 0)
	}
}

// recordPositions calls write for each volume that was added for the present or an earlier image of a machine. It does
// so also if no link makes it compete with a mount of the owner, because the next image may bring one.
func recordPositions(state string, r machine.Record, requested []*Mount, write func(volume, position string)) {
	for _, m := range requested {
		if m.isInFront {
			write(m.Source, inFront)
		} else if m.isForImage {
			write(m.Source, notInFront)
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
		if hasPrefix && !isOfOtherApp && !r.Spec.Uses(volume.Name()) {
			write(filepath.Join(dir, volume.Name()), notInFront)
		}
	}
}

// NoteOlderImageVolumes records the positions of the added volumes in the machines that an older agent has started.
func NoteOlderImageVolumes(machines []machine.Machine) {
	writeIfMissing := func(volume, position string) {
		if readPosition(volume) == "" {
			writePosition(volume, position)
		}
	}
	for _, m := range machines {
		r, err := m.Record()
		if err != nil {
			continue
		}
		if requested, err := findOlderPositions(r); err == nil {
			recordPositions(m.State, r, requested, writeIfMissing)
		}
	}
}

// findOlderPositions returns the mounts of a machine. It looks at the image only if a position is missing.
func findOlderPositions(r machine.Record) ([]*Mount, error) {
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
	p := planOnImage(image, r)
	if err := p.tree.placeMounts(); err != nil {
		return nil, err
	}
	for _, added := range p.tree.mounts {
		owners := p.rivalOf(added)
		added.isInFront = owners != nil && wasInFrontUnderOlderAgent(added, owners)
	}
	return p.tree.mounts, nil
}
