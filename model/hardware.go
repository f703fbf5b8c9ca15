package model

// Hardware describes the whole machine of a node, including what it does not offer to instances.
type Hardware struct {
	CPUCount int `json:"cpuCount"`
	MemoryMB int `json:"memoryMb"`
	// DiskMB is the size of the file system with the agent's state directory, without the blocks reserved for root.
	DiskMB     int `json:"diskMb"`
	DiskUsedMB int `json:"diskUsedMb"`
}
