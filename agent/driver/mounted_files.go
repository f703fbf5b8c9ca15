package driver

// MountedFiles is the optional ability to mount the files in Spec.Runtime.MountFiles.
type MountedFiles interface {
	// MountedFilesDir returns the directory in which a launch expects each file under its id, as the server stores it.
	// The caller creates the directory and its files, and deletes the unused ones.
	MountedFilesDir() string
}
