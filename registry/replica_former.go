package registry

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster"
)

// formerReplica returns why a new replica that must not run twice has to wait, or "". After the server was restored
// from a backup, or a node has joined again, its predecessor may run as an instance that belongs to no app.
func (r *Registry) formerReplica(v View, release *muster.Release, i *muster.Instance) string {
	if !release.KeepsData() && !release.Exclusive {
		return ""
	}
	for other := range v.InstancesNamed(i.Name) {
		shares := slices.ContainsFunc(other.Volumes, func(m muster.VolumeMount) bool {
			return slices.Contains(i.Volumes, m) && !isSetAside(v, other.NodeUID, m.Name)
		})
		conflicts := shares || release.Exclusive && other.Status == muster.Unknown
		if conflicts && other.Reserved && replicaIn(v, other) == nil {
			return fmt.Sprintf("instance %s has its name, and may be a former replica. To let the app take over, run "+
				"muster instance terminate %[1]s", other.ID)
		}
	}
	if !v.Holds(muster.Restored) {
		return ""
	}
	if i.Lease > 0 && time.Since(r.grants.opened) < withMargin(i.Lease) {
		return "the server was restored from a backup, so the leases of former replicas have to expire"
	}
	for n := range v.LiveNodes() {
		if i.Lease == 0 && r.beats.owesReport(n.UID) {
			return fmt.Sprintf("the server was restored from a backup, and node %s, which has not reported since, may "+
				"run a former replica", n.ID)
		}
	}
	return ""
}

// followNode moves a job that sets a volume aside to the node that has the volume now. A machine that was removed or
// forgotten joins again as a new node, on which the old replica is an UNKNOWN instance.
func (r *Registry) followNode(v View, w *Writes, j *muster.VolumeJob, old *muster.Node) {
	name := j.Volumes[0].Name
	record := v.VolumeRecord(name)
	for _, n := range holders(v, name) {
		if record == nil || n.UID == record.Home || n.ID != old.ID && !n.RegisteredAt.After(old.StatusSince) {
			continue
		}
		if record.Home == "" && n.ID != old.ID { // it may be the new, empty volume
			continue
		}
		j = j.Clone()
		j.NodeUID, j.Node = n.UID, n.ID
		w.VolumeJob(j, "its node has joined again")
		changeRecord(v, w, name, "the node of a kept volume has joined again", func(o *muster.VolumeRecord) {
			o.Kept = slices.Clone(o.Kept)
			if k := slices.Index(o.Kept, muster.KeptVolume{Name: j.Volumes[0].KeptAs, Node: old.ID}); k >= 0 {
				o.Kept[k].Node = n.ID
			}
		})
		for i := range volumeUsers(v, n.UID, name) {
			if a := v.AppAt(record.App); a != nil && i.Status == muster.Unknown && isReplicaName(a, i.Name) {
				r.terminate(v, w, i, "its app was recovered elsewhere")
			}
		}
		return
	}
}

func isReplicaName(a *muster.App, name string) bool {
	number, err := strconv.Atoi(strings.TrimPrefix(name, a.Name+"-"))
	return err == nil && name == muster.ReplicaName(a.Name, number)
}
