package state

import (
	"iter"

	"github.com/hashicorp/go-memdb"

	"github.com/muster-cloud/muster"
)

const (
	tableVolumeRecord table[muster.VolumeRecord] = "volume_record"
	tableVolumeJob    table[muster.VolumeJob]    = "volume_job"

	byOpen = "open" // the jobs that have not ended
)

func volumeRecords() kind[string, muster.VolumeRecord] {
	return kind[string, muster.VolumeRecord]{
		table: tableVolumeRecord, log: muster.KindVolume,
		key:      func(r *muster.VolumeRecord) string { return r.Name },
		encode:   text[string],
		revision: func(r *muster.VolumeRecord) *int64 { return &r.Revision },

		loaded: func(s *muster.State) []*muster.VolumeRecord { return s.VolumeRecords },
		saved: func(b *muster.Batch) (*[]*muster.VolumeRecord, *[]string) {
			return &b.VolumeRecords, &b.DeletedVolumeRecords
		},
		logged: func(c *muster.Change) **muster.VolumeRecord { return &c.VolumeRecord },

		id:   func(r *muster.VolumeRecord) string { return "volume/" + r.Name },
		name: func(r *muster.VolumeRecord) string { return r.Name },
	}
}

func volumeJobs() kind[string, muster.VolumeJob] {
	open := func(j *muster.VolumeJob) string {
		if j.Ended() {
			return ""
		}
		return byOpen
	}
	return kind[string, muster.VolumeJob]{
		table: tableVolumeJob, log: muster.KindVolumeJob,
		key:      func(j *muster.VolumeJob) string { return j.ID },
		encode:   sequenced[string],
		revision: func(j *muster.VolumeJob) *int64 { return &j.Revision },

		loaded: func(s *muster.State) []*muster.VolumeJob { return s.VolumeJobs },
		saved:  func(b *muster.Batch) (*[]*muster.VolumeJob, *[]string) { return &b.VolumeJobs, &b.DeletedVolumeJobs },
		logged: func(c *muster.Change) **muster.VolumeJob { return &c.VolumeJob },

		indexes:  func() []*memdb.IndexSchema { return []*memdb.IndexSchema{index(byOpen, open, optional)} },
		sequence: muster.VolumeJobSequence,
		status:   func(j *muster.VolumeJob) (string, string) { return string(j.Status), j.StatusReason },
		changed:  (*Batch).volumeJobChanged,
	}
}

// volumeJobChanged raises the desired revision of the job's node.
func (b *Batch) volumeJobChanged(c change[muster.VolumeJob]) {
	j := c.after
	if j == nil || b.View.NodeByUID(j.NodeUID) == nil {
		return
	}
	u := *b.View.Allocation(j.NodeUID)
	u.DesiredRevision = j.Revision
	b.allocate(&u)
	b.Nudges[j.NodeUID] = Nudge{Instance: muster.InstanceID(j.ID), DesiredRevision: j.Revision}
	b.CapacityFreed = b.CapacityFreed || j.Ended() // an instance may wait for a restore
}

// VolumeRecord writes a record. The caller passes a copy and does not change it afterwards.
func (w *Writes) VolumeRecord(r *muster.VolumeRecord, reason string) {
	w.add(volumeRecords().write(r, reason))
}

// ForgetVolumeRecord deletes a record.
func (w *Writes) ForgetVolumeRecord(r *muster.VolumeRecord, reason string) {
	w.add(volumeRecords().remove(r, reason))
}

// VolumeJob writes a job. The caller passes a copy and does not change it afterwards.
func (w *Writes) VolumeJob(j *muster.VolumeJob, reason string) { w.add(volumeJobs().write(j, reason)) }

// ForgetVolumeJob deletes a job.
func (w *Writes) ForgetVolumeJob(j *muster.VolumeJob, reason string) {
	w.add(volumeJobs().remove(j, reason))
}

// VolumeRecord returns the record of a volume, or nil. It ignores the scope, as the following methods do.
func (v View) VolumeRecord(name string) *muster.VolumeRecord {
	return tableVolumeRecord.get(v, byID, name)
}

// VolumeRecords walks the records in order of their name.
func (v View) VolumeRecords() iter.Seq[*muster.VolumeRecord] { return tableVolumeRecord.all(v, byID) }

// VolumeJob returns the job, or nil.
func (v View) VolumeJob(id string) *muster.VolumeJob {
	if j := tableVolumeJob.get(v, byID, id); j != nil && j.ID == id { // the index has only the number
		return j
	}
	return nil
}

// VolumeJobs walks the jobs, oldest first.
func (v View) VolumeJobs() iter.Seq[*muster.VolumeJob] { return tableVolumeJob.all(v, byID) }

// OpenVolumeJobs walks the jobs that have not ended, oldest first.
func (v View) OpenVolumeJobs() iter.Seq[*muster.VolumeJob] {
	return tableVolumeJob.all(v, byOpen, byOpen)
}
