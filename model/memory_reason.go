package model

// The reasons that agents give for a process which the kernel has killed for lack of memory.
const (
	ReasonOutOfMemory     = "out of memory"
	ReasonNodeOutOfMemory = "its node ran out of memory" // the instance stayed below its limit
)
