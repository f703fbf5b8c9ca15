package phrase

// FindLargeDirectories returns the command that shows what takes the space on the file system of a directory.
func FindLargeDirectories(dir string) string { return "du -xhd3 " + mountPointOf(dir) + " | sort -h" }

// FindCrowdedDirectories returns the command that shows what takes the inodes on the file system of a directory.
func FindCrowdedDirectories(dir string) string {
	return "du -x --inodes -d3 " + mountPointOf(dir) + " | sort -n"
}

func mountPointOf(dir string) string { return `"$(stat -Lc %m ` + Words([]string{dir}) + `)"` }
