package model

import (
	"strings"
	"time"
)

// Image is a base image that the server stores.
type Image struct {
	Name string `gorm:"column:name;primaryKey" json:"name"`
	// Digest is "sha256:" and 64 hex digits: of the index or manifest of an OCI image, or of the archive of a file tree
	// in its canonical form.
	Digest string `gorm:"column:digest" json:"digest"`
	// Size is the size of the compressed archive in bytes.
	Size int64 `gorm:"column:size" json:"size"`
	// UnpackedSize is the total size of its files in bytes.
	UnpackedSize int64 `gorm:"column:unpacked_size" json:"unpackedSize"`
	Entries      int   `gorm:"column:entries" json:"entries"`
	// Boot reports whether the image contains systemd, which its instances then boot.
	Boot bool `gorm:"column:boot" json:"boot"`
	// Source is the origin of the import, for people.
	Source     string    `gorm:"column:source" json:"source"`
	ImportedAt time.Time `gorm:"column:imported_at" json:"importedAt"`
	// OCI describes an OCI image; nil for a file tree.
	OCI *OCIImage `gorm:"column:oci;serializer:json" json:"oci,omitempty"`
	// Revision is the revision of the last change.
	Revision int64 `gorm:"column:revision" json:"revision"`
}

// TableName returns the name of the database table.
func (Image) TableName() string { return "images" }

// ObjectID returns the id of the image in the change log. The slash distinguishes it from other ids.
func (i *Image) ObjectID() string { return "image/" + i.Name }

// DefaultImage is the default image of instances. It contains busybox.
const DefaultImage = "minimal"

// digestPrefix is the prefix of all digests.
const digestPrefix = "sha256:"

// CheckDigest accepts "sha256:" followed by 64 lower-case hex digits.
func CheckDigest(field, s string) error {
	digits, ok := strings.CutPrefix(s, digestPrefix)
	if !ok || len(digits) != 64 || strings.Trim(digits, "0123456789abcdef") != "" {
		return InvalidField(field,
			"%.100q is not a digest; use sha256: followed by 64 hex digits, as in the list of images", s)
	}
	return nil
}

func checkDigestIfAny(field, s string) error {
	if s == "" {
		return nil
	}
	return CheckDigest(field, s)
}

// shortDigest is the number of digits in a shortened digest.
const shortDigest = 12

// ImageRef returns the name of an image as nodes list it. For an image of the server it includes the shortened digest,
// such as debian@3f9a0c1d2e3b. The digest must be valid or empty.
func ImageRef(name, digest string) string {
	if digest == "" {
		return name
	}
	return name + "@" + ShortDigest(digest)
}

// ShortDigest returns the first digits of a valid digest.
func ShortDigest(digest string) string {
	return strings.TrimPrefix(digest, digestPrefix)[:shortDigest]
}

// HasImage reports whether the node has a local image by name, or an image of the server by digest under any name.
func (n *Node) HasImage(name, digest string) bool {
	for _, ref := range n.Images {
		if digest == "" && ref == name {
			return true
		}
		if digest != "" && strings.HasSuffix(ref, "@"+ShortDigest(digest)) {
			return true
		}
	}
	return false
}

// checkImageRef accepts the results of ImageRef.
func checkImageRef(field, s string) error {
	name, digest, hasDigest := strings.CutLast(s, "@")
	if !hasDigest {
		return CheckName(field, s)
	}
	if len(digest) != shortDigest || strings.Trim(digest, "0123456789abcdef") != "" {
		return InvalidField(field, "%.100q has no digest of %d hex digits after the @", s, shortDigest)
	}
	return CheckImageName(field, name)
}

// ImageEdge is an image with its cursor.
type ImageEdge struct {
	Cursor string
	Node   *Image
}

// ImageConnection is a page of images. Count returns the number of all images.
type ImageConnection struct {
	Edges    []*ImageEdge
	PageInfo *PageInfo
	Count    func() int
}

// TotalCount returns the number of all images.
func (c *ImageConnection) TotalCount() int { return c.Count() }
