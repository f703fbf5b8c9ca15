package diskreserve

// The bytes that have to stay free on a disk, by the kind of work. For images and uploads, --image-reserve sets them.
const (
	// CommitMargin is the free space below which the commits of a server are about to fail.
	CommitMargin = 16 << 20
	// CloneMargin is left by the reflinks for a backup. While they exist, each overwritten block takes a new one.
	CloneMargin = 128 << 20
	// MoveMargin is left by the copy of a volume from another node.
	MoveMargin = 128 << 20
	// RestoreMargin is left by the restore of a volume, and by the copy of its previous files.
	RestoreMargin = 256 << 20
	// RecoveryMargin is left by disaster recovery: for reserves, logs and restic's cache.
	RecoveryMargin = 512 << 20
)

// Margin returns the free space below which a disk of a size counts as full: a twentieth, and at most 1 GiB.
func Margin(size int64) int64 { return min(size/20, 1<<30) }

// UnpackMargin returns the bytes that the import or export of a volume leaves free on a disk of a size.
func UnpackMargin(size int64) int64 { return min(Margin(size), RestoreMargin) }

// InodeMargin returns the number of free inodes below which a disk counts as full: a fiftieth, and at most 10,000.
func InodeMargin(total uint64) uint64 { return min((total+49)/50, 10_000) }
