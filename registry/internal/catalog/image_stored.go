package catalog

// imageFiles is a core.Files that can look at the server's disk.
type imageFiles interface {
	LacksImage(digest string) bool
}

// LacksFiles reports whether the server lists an image without having its files, as after the restore of a backup.
func LacksFiles(r *Area, digest string) bool {
	files, ok := r.Files.(imageFiles)
	return ok && digest != "" && files.LacksImage(digest)
}
