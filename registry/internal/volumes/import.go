package volumes

import (
	"cmp"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/claims"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// ProvenanceOfExport returns what the tar file of a volume records about its ssh keys and its history, or "".
func ProvenanceOfExport(v View, name string) string {
	p := Provenance{KeptID: idOfKeptCopy(v, name)}
	if record := v.VolumeRecord(name); record != nil && !isOfProject(record) {
		p.KeysOf = keyHolder(record)
	}
	if p.KeptID == "" && p.KeysOf.ID == "" {
		return ""
	}
	return p.encode()
}

// idOfKeptCopy returns the id in the directory of a kept copy, and "" for any other volume.
func idOfKeptCopy(v View, name string) string {
	for _, n := range HoldingNodes(v, name) {
		for record := range state.RecordsThat(v, state.HasKeptCopy) {
			if KeptIndex(record, name, n.ID) >= 0 {
				return n.VolumeIdentity(name).Found
			}
		}
	}
	return ""
}

// ImportedCopyID returns the id of the kept copy whose files an import has received, or "".
func ImportedCopyID(volume model.JobVolume) string { return decodeProvenance(volume.Provenance).KeptID }

// importedMachine stands for the source of an import into a volume without an owner. An instance of that name continues
// it, as it does after a move to another cluster. Without a name, the source is unknown.
func importedMachine(name string) model.MachineIdentity {
	return model.MachineIdentity{ID: "import:" + name, Name: name}
}

// recordedSource returns the persistent instance whose ssh keys the tar file of an import has, or the zero value.
func recordedSource(job *model.VolumeJob) model.MachineIdentity {
	return decodeProvenance(job.Volumes[0].Provenance).KeysOf
}

// mayHaveOriginalKeys reports whether a clone with its own ssh keys gets files of unknown origin, which may well be
// those of its original. The node recognises a root by itself.
func mayHaveOriginalKeys(v View, job *model.VolumeJob) bool {
	name := job.Volumes[0].As
	instance := InstanceOf(v, name)
	if instance == nil || recordedSource(job).ID != "" || !needsKeys(v, instance, name, importedMachine("")) {
		return false
	}
	isCopied := func(name string) bool {
		return isCopyOfOther(v, instance, name, core.ValueOrZero(v.VolumeRecord(name)).Origin.Machine)
	}
	return slices.ContainsFunc(NamesOf(instance.Volumes), isCopied)
}

func replacesKeys(v View, job *model.VolumeJob) bool {
	return slices.Contains(v.NodeByUID(job.NodeUID).Features, model.FeatureVolumeKeys)
}

// ImportCaution returns JobVolume.Caution for an import whose files have arrived.
func ImportCaution(v View, job *model.VolumeJob) string {
	switch {
	case !mayHaveOriginalKeys(v, job):
		return ""
	case replacesKeys(v, job):
		return "these files may come from another instance, so the next start replaces the ssh keys in them"
	}
	return "the agent of " + string(job.Node) + " is too old to replace the ssh keys of another instance: " +
		"check the authorized_keys in these files"
}

// noteImport records whose ssh keys an import brings. record must be a copy.
func noteImport(v View, record *model.VolumeRecord, job *model.VolumeJob, now time.Time) {
	record.Moment = ""
	source, owner := recordedSource(job), state.OwningMachine(record)
	switch {
	case isOfProject(record):
		return
	case source.ID != "" && owner.ID == "":
		source = importedMachine(source.Name)
	case mayHaveOriginalKeys(v, job) && replacesKeys(v, job):
		source = importedMachine("")
	}
	origin := model.VolumeOrigin{Volume: record.Origin.Volume, At: now, IsImport: true}
	origin.Machine = cmp.Or(source, sourceOf(v, record.Name), owner)
	if origin.Machine.ID == "" {
		return
	}
	if origin.Machine == record.Origin.TakenOverBy { // it stays known as the volume of a clone
		origin.Machine, origin.TakenOverBy = record.Origin.Machine, record.Origin.TakenOverBy
	}
	setOrigin(record, origin)
}

// importPatience is the time after an import in which that of the instance's next volume is expected.
const importPatience = time.Hour

// AwaitsImports reports whether a volume belongs to a stopped persistent instance of which only some volumes have just
// been imported. A backup would record their data as one moment.
func AwaitsImports(v View, name string, now time.Time) bool {
	instance := InstanceOf(v, name)
	if instance == nil || !state.IsAtRest(instance) {
		return false
	}
	var hasRecentImport, hasOtherData bool
	for _, own := range NamesOf(instance.Volumes) {
		record := core.ValueOrZero(v.VolumeRecord(own))
		switch job := claims.RestoreOf(v, own); {
		case !isPrivate(v, instance, own):
		case job != nil && job.Kind == model.ImportJob:
			return true
		case !record.Origin.IsImport || record.Moment != "":
			hasOtherData = true
		case now.Sub(record.Origin.At).Abs() < importPatience:
			hasRecentImport = true
		}
	}
	return hasRecentImport && hasOtherData
}
