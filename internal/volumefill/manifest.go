package volumefill

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"
)

// Names at the top of a filled volume. Instances mount only Subpath.
const (
	// Subpath is the copy of the source.
	Subpath    = "files"
	recordName = "last-fill.json.gz"
	stageName  = "next-fill"
)

const (
	maxEntries       = 200_000
	maxManifestBytes = 256 << 20 // uncompressed
	partSize         = 64 << 20
)

// The forms of entry.Content. An absent entry has none.
const (
	directory  = "dir"
	linkPrefix = "link:"
	filePrefix = "file:"
)

// manifest describes a source, and where its content is stored.
type manifest struct {
	// Series is a random id that a manifest shares with its predecessor.
	Series  string           `json:"series"`
	Parts   []string         `json:"parts"`   // checksums
	Entries map[string]entry `json:"entries"` // by path; the source itself is "."
}

type entry struct {
	Content string      `json:"content"`
	Mode    fs.FileMode `json:"mode"`
	UID     int         `json:"uid"`
	GID     int         `json:"gid"`
	Time    time.Time   `json:"time"`
	Size    int64       `json:"size,omitempty"`
	Extents []extent    `json:"extents,omitempty"`
	Updated bool        `json:"updated,omitempty"` // it differs from the first manifest of the series
}

// extent is a piece of a file.
type extent struct {
	Part   int   `json:"part"`
	Offset int64 `json:"offset"`
	Size   int64 `json:"size"`
}

// equals ignores owners and times, which differ between two checkouts.
func (e entry) equals(other entry) bool { return e.Content == other.Content && e.Mode == other.Mode }

// sortedPaths returns the paths with each directory before its entries.
func sortedPaths(entries map[string]entry) []string {
	key := func(name string) string {
		if name == "." {
			return ""
		}
		return name
	}
	return slices.SortedFunc(maps.Keys(entries), func(a, b string) int { return strings.Compare(key(a), key(b)) })
}

func (m *manifest) encode() ([]byte, error) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := json.NewEncoder(w).Encode(m); err != nil {
		return nil, err
	}
	err := w.Close()
	return packed.Bytes(), err
}

func decodeManifest(packed io.Reader) (*manifest, error) {
	m := &manifest{}
	r, err := gzip.NewReader(packed)
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, maxManifestBytes)).Decode(m)
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of files: %w", err)
	}
	for name, e := range m.Entries {
		unknown := func(x extent) bool { return x.Part < 0 || x.Part >= len(m.Parts) }
		if !fs.ValidPath(name) || slices.ContainsFunc(e.Extents, unknown) {
			return nil, fmt.Errorf("the list of files has the invalid entry %.200q", name)
		}
	}
	return m, nil
}

// hashContent returns the content of the entry for a file, and its size.
func hashContent(file io.Reader) (string, int64, error) {
	sum := sha256.New()
	size, err := io.Copy(sum, file)
	return fmt.Sprintf("%s%x", filePrefix, sum.Sum(nil)), size, err
}
