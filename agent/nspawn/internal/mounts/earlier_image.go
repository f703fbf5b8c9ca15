package mounts

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/model"
)

// A replica also records the positions of the volumes that were added for its earlier images. A name is not enough to
// find those volumes: redis-1-data may be the volume of the replica redis-1 for /data, or a volume that the owner has
// named for another service. So each start records the path for which its volumes were added.

// pathAttribute is an extended attribute of an added volume. It holds the path of the image's VOLUME.
const pathAttribute = "trusted.muster.path"

// writeAddedPath ignores errors, as writePosition does.
func writeAddedPath(added *Mount) {
	_ = unix.Lsetxattr(added.Source, pathAttribute, []byte(added.Path), 0)
}

// wasAddedForReplica reports whether the server has added a volume of the node for an image of this replica.
func wasAddedForReplica(state string, r machine.Record, volume string) bool {
	dir := filepath.Join(state, "volumes", volume)
	at := make([]byte, model.MaxPathBytes)
	if n, err := unix.Lgetxattr(dir, pathAttribute, at); err == nil {
		return isNamedAfterMachine(r, volume, string(at[:n]))
	}
	// Agents before 0.11.0 have recorded no path, so the name decides for the volumes that they may have added.
	mayBeAdded := readHistory(dir).last != "" || machine.Exists(idleMark(state, volume))
	return mayBeAdded && hasPrefixOfReplica(r, volume)
}

func hasPrefixOfReplica(r machine.Record, volume string) bool {
	prefix := strings.ToLower(strings.TrimPrefix(r.Spec.Project+"."+r.Spec.Hostname+"-", "."))
	rest, hasPrefix := strings.CutPrefix(strings.ToLower(volume), prefix)
	isOfOtherApp := strings.IndexFunc(rest, unicode.IsDigit) == 0 // one whose name ends with a number
	// A volume such as NAME.kept-* keeps the position of its own last start.
	isSetAside := strings.Contains(rest, ".")
	return hasPrefix && !isOfOtherApp && !isSetAside
}

// idleMark returns the file that marks a volume which no machine had when the agent was upgraded to 0.11.0 or later,
// and which none has mounted since.
func idleMark(state, volume string) string { return filepath.Join(state, "older-volumes", volume) }

// listIdleVolumes creates the files of idleMark, unless it has done so before. After an error, the next start of the
// agent tries again.
func listIdleVolumes(state string, machines []machine.Machine) {
	done := idleMark(state, ".listed") // no volume has such a name
	if machine.Exists(done) || os.MkdirAll(filepath.Dir(done), 0o700) != nil {
		return
	}
	volumes, _ := os.ReadDir(filepath.Join(state, "volumes"))
	for _, m := range machines {
		if r, err := m.Record(); err == nil {
			volumes = slices.DeleteFunc(volumes, func(volume os.DirEntry) bool { return r.Spec.Uses(volume.Name()) })
		}
	}
	for _, volume := range volumes {
		if os.WriteFile(idleMark(state, volume.Name()), nil, 0o600) != nil {
			return
		}
	}
	_ = os.WriteFile(done, nil, 0o600)
}
