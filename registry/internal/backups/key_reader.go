package backups

// Key returns the key of the backups, or "". Callers that show it to anyone must use RevealVolumeBackupKey.
func Key(r *Area) string { return r.volumeKey.get() }
