package volumes

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/volume/reflink"
	"github.com/muster-cloud/muster/model"
)

// clockTick is the longest time for which the kernel gives files the same ctime. A coarser file system only makes the
// next backup read more.
const clockTick = 10 * time.Millisecond

// indexRestored records that the files in parent/VOLUME equal a backup, so that the backup after the restore neither
// copies nor reads them again. If the restore is cancelled, the index matches no inode of the volume.
func (p *Part) indexRestored(parent, volume string, from *model.VolumeBackup) {
	// Nothing has the files open. So each later write gives its file at least the ctime that parent gets now.
	time.Sleep(clockTick)
	var stat unix.Stat_t
	if os.Chtimes(parent, time.Time{}, time.Now()) != nil || unix.Stat(parent, &stat) != nil {
		return // the next backup reads all files
	}
	files, _ := reflink.Scan(filepath.Join(parent, volume), nil, time.Unix(stat.Ctim.Unix()))
	p.keepIndex(&volumeCopy{name: volume, backup: from}, files)
}

// chooseParent returns the backup that the index of a volume describes, which after a restore may be an older one, or
// else the newest. restic's own choice depends on the path, and on the clock.
func (p *Part) chooseParent(t *volumeTask, c *volumeCopy, backups []model.VolumeBackup) string {
	if t.Policy.Pause == 0 { // such backups neither use nor update the index
		return backups[0].ID
	}
	indexed := readCloneIndex(p.indexPath(c)).Backup
	exists := slices.ContainsFunc(backups, func(b model.VolumeBackup) bool { return b.ID == indexed })
	if exists && !slices.Contains(t.Damaged, indexed) {
		return indexed
	}
	return backups[0].ID
}
