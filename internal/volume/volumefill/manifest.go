package volumefill

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/muster-cloud/muster/model"
)

// Names at the top of a filled volume. Instances mount only Subpath.
const (
	// Subpath is the copy of the source.
	Subpath    = "files"
	recordName = "last-fill.json.gz"
	stageName  = "next-fill"
	keptName   = "kept"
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
	// foreign is content that equals that of no manifest, such as a socket or a path below a file.
	foreign = "other"
)

// manifest describes a source, and where its content is stored. Version 0.3 reads and writes the first three fields.
type manifest struct {
	// Series is a random id that a manifest shares with its predecessor, unless it replaces the data.
	Series  string           `json:"series"`
	Parts   []string         `json:"parts"`   // checksums
	Entries map[string]entry `json:"entries"` // by path; the source itself is "."

	ID        string `json:"id,omitempty"`        // random; empty from version 0.3
	Transient int    `json:"transient,omitempty"` // as in model.VolumeFill
	DataID    string `json:"dataId,omitempty"`    // as in model.VolumeFill
	// Replaces is the state.dataName of the data that the user has chosen to replace as a whole.
	Replaces string `json:"replaces,omitempty"`
	KeptAs   string `json:"keptAs,omitempty"` // the volume for that data
	// Removes has the entries of earlier fills that leave the volume. It needs a node with state.CanRemove.
	Removes []string `json:"removes,omitempty"`
}

type entry struct {
	Content string      `json:"content"`
	Mode    fs.FileMode `json:"mode"`
	UID     int         `json:"uid"`
	GID     int         `json:"gid"`
	Time    time.Time   `json:"time"`
	Size    int64       `json:"size,omitempty"`
	Extents []extent    `json:"extents,omitempty"` // none if only the volume has the content

	Text       bool              `json:"text,omitempty"`
	Holes      bool              `json:"holes,omitempty"`
	HardLink   string            `json:"hardLink,omitempty"` // an earlier name of the same file
	Attributes map[string][]byte `json:"attributes,omitempty"`
	Checkout   string            `json:"checkout,omitempty"` // that has set mode and attributes
	Tracked    bool              `json:"tracked,omitempty"`  // by git

	// The other fields are for records.

	// Recent marks a file that was copied so soon after its Time that a later write may have the same.
	Recent bool `json:"recent,omitempty"`
	// Adopted marks content that a service has written, and that the source has too.
	Adopted bool `json:"adopted,omitempty"`
}

// extent is a piece of a file.
type extent struct {
	Part   int   `json:"part"`
	Offset int64 `json:"offset"`
	Size   int64 `json:"size"`
}

// equals ignores owners and times, which differ between two checkouts.
func (e entry) equals(other entry) bool {
	return e.Content == other.Content && e.Mode == other.Mode &&
		maps.EqualFunc(e.Attributes, other.Attributes, bytes.Equal)
}

func (e entry) isFile() bool   { return strings.HasPrefix(e.Content, filePrefix) }
func (e entry) isLink() bool   { return strings.HasPrefix(e.Content, linkPrefix) }
func (e entry) isBinary() bool { return e.isFile() && !e.Text }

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

func encode(value any) ([]byte, error) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := json.NewEncoder(w).Encode(value); err != nil {
		return nil, err
	}
	err := w.Close()
	return packed.Bytes(), err
}

func decode(packed io.Reader, into any) error {
	r, err := gzip.NewReader(packed)
	if err == nil {
		// This decoder reads the text once, and encoding/json twice. The options make it accept the same lists.
		text := jsontext.NewDecoder(io.LimitReader(r, maxManifestBytes),
			jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		err = jsonv2.UnmarshalDecode(text, into, jsonv2.MatchCaseInsensitiveNames(true))
	}
	if err != nil {
		return fmt.Errorf("read the list of files: %w", err)
	}
	return nil
}

func decodeManifest(packed io.Reader) (*manifest, error) {
	m := &manifest{}
	if err := decode(packed, m); err != nil {
		return nil, err
	}
	for name, e := range m.Entries {
		unknown := func(x extent) bool { return x.Part < 0 || x.Part >= len(m.Parts) }
		if !fs.ValidPath(name) || e.Size < 0 || slices.ContainsFunc(e.Extents, unknown) {
			return nil, fmt.Errorf("the list of files has the invalid entry %.200q", name)
		}
	}
	if m.Entries["."].Content == "" || m.KeptAs != "" && model.CheckName("volume", m.KeptAs) != nil {
		return nil, errors.New("the list of files is invalid")
	}
	return m, nil
}

func (m *manifest) isTransient(x extent) bool { return x.Part >= len(m.Parts)-m.Transient }

// hasContent reports whether the server stores the content of an entry, for good unless transient is set.
func (m *manifest) hasContent(e entry, transient bool) bool {
	return e.Size == 0 || len(e.Extents) > 0 && (transient || !m.isTransient(e.Extents[0]))
}
