package volumes

import (
	"path"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// SharingKeys returns a key for appstate.HadRisk for each other writer of an app's files, also for its own replicas.
func SharingKeys(v View, a *model.App) (keys []string) {
	p := appParty(v, a, desiredRelease(v, a))
	for _, m := range p.mounts {
		if m.writers == 0 || !holdsData(m.VolumeMount) {
			continue
		}
		if m.writers > 1 {
			keys = append(keys, p.sharingKeys(m, p)...)
		}
		for _, other := range otherWriters(v, p, m.VolumeMount) {
			keys = append(keys, p.sharingKeys(m, other)...)
		}
	}
	return keys
}

// sharingKeys pairs a mount with each mount through which another party writes to its files. Both parties get the same
// key for a pair.
func (p party) sharingKeys(m partyMount, other party) (keys []string) {
	own := p.name + " " + path.Join(m.Name+m.HostPath, m.Subpath)
	for _, o := range other.mounts {
		if o.writesTo(m.VolumeMount) {
			theirs := other.name + " " + path.Join(o.Name+o.HostPath, o.Subpath)
			keys = append(keys, min(own, theirs)+" and "+max(own, theirs))
		}
	}
	return keys
}

// returnsBeside reports whether a Compose service returns after its removal, and has shared these files with all of
// the writers before. If two writers were removed in turn, only the first removal has recorded the pair, so it checks
// the records of both.
func (c partyChange) returnsBeside(m partyMount, writers ...party) bool {
	if c.was.name != "" || !c.now.isInFile() {
		return false
	}
	for _, other := range writers {
		for _, key := range c.now.sharingKeys(m, other) {
			if !appstate.HadRisk(c.Before, c.now.name, key) && !appstate.HadRisk(c.Before, other.name, key) {
				return false
			}
		}
	}
	return true
}
