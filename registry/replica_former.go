package registry

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// formerReplica returns why a new replica that must not run twice has to wait, or "". After the server was restored
// from a backup, or a node has joined again, its predecessor may run as an instance that belongs to no app.
func (r *Registry) formerReplica(v View, release *model.Release, i *model.Instance) string {
	if !release.KeepsData() && !release.Exclusive {
		return ""
	}
	for other := range v.InstancesNamed(i.Name) {
		shares := slices.ContainsFunc(other.Volumes, func(m model.VolumeMount) bool {
			return slices.Contains(i.Volumes, m) && !isSetAside(v, other.NodeUID, m.Name)
		})
		conflicts := shares || release.Exclusive && other.Status == model.Unknown
		if conflicts && other.Reserved && replicaIn(v, other) == nil {
			return fmt.Sprintf("instance %s has its name, and may be a former replica. To let the app take over, run "+
				"muster instance terminate %[1]s", other.ID)
		}
	}
	if !v.Holds(model.Restored) {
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
func (r *Registry) followNode(v View, w *Writes, j *model.VolumeJob, old *model.Node) {
	name := j.Volumes[0].Name
	for n := range storing(v) {
		if !hasFormerCopy(v, n, j.Volumes[0], old) {
			continue
		}
		j = j.Clone()
		j.NodeUID, j.Node = n.UID, n.ID
		w.VolumeJob(j, "its node has joined again")
		changeRecord(v, w, name, "the node of a kept volume has joined again", func(o *model.VolumeRecord) {
			o.Kept = slices.Clone(o.Kept)
			if k := slices.Index(o.Kept, model.KeptVolume{Name: j.Volumes[0].KeptAs, Node: old.ID}); k >= 0 {
				o.Kept[k].Node = n.ID
			}
		})
		r.terminateFormerReplicas(v, w, n, name)
		return
	}
}

// hasFormerCopy reports whether a node has the copy of a volume that a job was to set aside on the node old.
func hasFormerCopy(v View, n *model.Node, o model.JobVolume, old *model.Node) bool {
	record := v.VolumeRecord(o.Name)
	switch {
	case record == nil || n.UID == record.Home || !n.HasVolume(o.Name) || isSetAside(v, n.UID, o.Name):
		return false
	case o.VolumeID != "" && hasVolumeIDs(n):
		return n.VolumeIdentity(o.Name).Found == o.VolumeID
	case hasLiveReplica(v, n, o.Name) || n.VolumeIdentity(o.Name).Empty:
		return false
	}
	// Without an id, only the circumstances tell. While the volume has no home, another node may have the new one.
	return n.ID == old.ID || record.Home != "" && n.RegisteredAt.After(old.StatusSince)
}

// hasLiveReplica reports whether a replica that is not being removed mounts a volume on a node.
func hasLiveReplica(v View, n *model.Node, name string) bool {
	for i := range volumeUsers(v, n.UID, name) {
		if !isEnding(replicaIn(v, i), i) {
			return true
		}
	}
	return false
}

// setAsideReturned sets a superseded copy of a volume aside that has appeared again, such as on a disk that was missing
// when its app was recovered.
func (r *Registry) setAsideReturned(v View, w *Writes, name string) error {
	for n := range v.LiveNodes() {
		id := n.VolumeIdentity(name).Found
		if id == "" || !isSupersededID(v, n, name, id) || !n.HasVolume(name) || jobUsing(v, n.UID, name) != nil {
			continue
		}
		for j := range v.OpenVolumeJobs() {
			old := v.NodeByUID(j.NodeUID)
			left := old != nil && (old.Status == model.Removed || old.Forgotten)
			if left && j.Kind == model.SetAsideJob && j.Volumes[0].VolumeID == id {
				return nil // followNode moves that job
			}
		}
		keptAs := r.keptName(name, model.VolumeJobIDOf(v.Meta().Sequences[model.VolumeJobSequence]+1))
		changeRecord(v, w, name, "a former copy has returned", func(o *model.VolumeRecord) {
			o.Kept = append(slices.Clone(o.Kept), model.KeptVolume{Name: keptAs, Node: n.ID})
		})
		r.setAside(w, n.UID, model.JobVolume{As: name, KeptAs: keptAs, VolumeID: id})
		r.terminateFormerReplicas(v, w, n, name)
		return nil
	}
	return nil
}

// terminateFormerReplicas terminates the UNKNOWN instances on a node that were replicas with a volume.
func (r *Registry) terminateFormerReplicas(v View, w *Writes, n *model.Node, name string) {
	a := v.AppAt(v.VolumeRecord(name).App)
	for i := range volumeUsers(v, n.UID, name) {
		if a != nil && i.Status == model.Unknown && isReplicaName(a, i.Name) {
			r.terminate(v, w, i, "its app was recovered elsewhere")
		}
	}
}

func isReplicaName(a *model.App, name string) bool {
	number, err := strconv.Atoi(strings.TrimPrefix(name, a.Name+"-"))
	return err == nil && name == model.ReplicaName(a.Name, number)
}
