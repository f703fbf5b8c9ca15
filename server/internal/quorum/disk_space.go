package quorum

import (
	"errors"
	"fmt"
)

var errNoSpace = errors.New("there is no disk space")

// checkDiskSpace returns errNoSpace unless a reserve stays free after size more bytes.
func (g *Group) checkDiskSpace(size, reserve int64) error {
	free, err := g.Free()
	if err != nil || free-size >= reserve {
		return err
	}
	const mib = 1 << 20
	text := fmt.Sprintf("%d MiB", (size+mib-1)/mib)
	if reserve > 0 {
		text += fmt.Sprintf(" and the %d MiB of --image-reserve", reserve/mib)
	}
	return fmt.Errorf("%w on %s for %s: free some space in %s, or enlarge its disk",
		errNoSpace, g.self.ID.Name(), text, g.DataDir)
}
