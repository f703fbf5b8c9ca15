package state

import (
	"iter"

	"github.com/muster-cloud/muster/model"
)

const byDeclared = "declared"

func volumeRecordIndexes() []*tableIndex {
	declared := func(o *model.VolumeRecord) string {
		if o.Declared {
			return byDeclared
		}
		return ""
	}
	return []*tableIndex{
		index(byOwner, func(o *model.VolumeRecord) string { return o.Owner }, text),
		index(byDeclared, declared, optional),
	}
}

// RecordsOwnedBy walks the records of volumes that name an owner, in order of their names.
func RecordsOwnedBy(v View, owner string) iter.Seq[*model.VolumeRecord] {
	return Where(tableVolumeRecord.all(v, byOwner, owner), v.seesRecord)
}

// DeclaredRecords walks the records of the volumes that were created before their first use, in order of their names.
func DeclaredRecords(v View) iter.Seq[*model.VolumeRecord] {
	return Where(tableVolumeRecord.all(v, byDeclared), v.seesRecord)
}

func (v View) seesRecord(o *model.VolumeRecord) bool { return v.Scope.SeesVolume(v, o.Name) }
