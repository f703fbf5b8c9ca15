package mounts

const (
	codeMountHidden = "MOUNT_HIDDEN"
	CodeLinkRenamed = "LINK_RENAMED"
	codeDataNotKept = "DATA_NOT_KEPT"
)
