package backup

import (
	"slices"
	"time"
)

// Format is the version of the backup format that this package writes. It can read this and all earlier versions.
const Format = 1

// Names of the entries that every backup has.
const (
	manifestName = "muster-backup.json"
	sumsName     = "SHA256SUMS"
)

// Manifest describes a backup.
type Manifest struct {
	Format    int       `json:"format"`
	Version   string    `json:"version"` // version of the muster binary that wrote the backup
	CreatedAt time.Time `json:"createdAt"`
	Cluster   string    `json:"clusterUid"`
	Revision  int64     `json:"revision"`
	Nodes     int       `json:"nodes"`
	Instances int       `json:"instances"`
	Services  int       `json:"services"`
	Keys      int       `json:"keys"`
	// Images lists the server's images whose archives are in the backup.
	Images []string `json:"images"`
	// ImagesBeside lists those whose files are in a pool beside the backup.
	ImagesBeside []string `json:"imagesBeside,omitempty"`
	// ImagesLeftOut lists the server's other images. They have to be imported again after a restore.
	ImagesLeftOut []string `json:"imagesLeftOut"`
	// UploadsLeftOut describes each service whose upload was missing or damaged on the server.
	UploadsLeftOut []string `json:"uploadsLeftOut,omitempty"`
	// HasKey reports that the backup includes the key of the encrypted values in its database.
	HasKey bool `json:"hasEncryptionKey,omitempty"`
	// Size is the uncompressed size of the content in bytes.
	Size int64 `json:"size"`
}

// LeaveOut records that the pool of a backup lacks a file of some images.
func LeaveOut(m *Manifest, images []string) {
	for _, name := range images {
		if k := slices.Index(m.ImagesBeside, name); k >= 0 {
			m.ImagesBeside = slices.Delete(m.ImagesBeside, k, k+1)
			m.ImagesLeftOut = append(m.ImagesLeftOut, name)
		}
	}
}
