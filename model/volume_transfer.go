package model

// FeatureVolumeFiles is advertised by agents that import and export volumes, and answer a FillStateRequest.
const FeatureVolumeFiles = "volume-files"

const (
	// ImportJob replaces a volume by the files of a tar stream.
	ImportJob VolumeJobKind = "IMPORT"
	// ImportTask unpacks the stream of a VolumeTransfer as the volume Temporary.
	ImportTask VolumeTaskKind = "IMPORT"
)

// ImportVolumeInput names the volume that an import creates or replaces.
type ImportVolumeInput struct {
	Name string `json:"name"`
	// NodeID defaults to the node of the volume, or else to one with other volumes of its project.
	NodeID *string `json:"nodeId,omitempty"`
	// RequestID makes a request to the API safe to repeat for 24 hours.
	RequestID string `json:"requestId,omitempty"`
	// EvenIfServing confirms WarnAppStillServes.
	EvenIfServing bool `json:"evenIfServing,omitzero"`
}

// VolumeTransfer connects the streams of a session to a tar file of a volume.
type VolumeTransfer struct {
	Volume string `json:"volume"`
	Job    string `json:"job,omitempty"` // the import that reads the input; empty for an export
	// Kept exports the files that fills have replaced or removed, instead of the live ones.
	Kept bool `json:"kept,omitempty"`
	// Provenance is set by the server. An export stores it in the tar file, so that an import knows the source.
	Provenance string `json:"provenance,omitempty"`
}
