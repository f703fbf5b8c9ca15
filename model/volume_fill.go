package model

import (
	"fmt"
	"slices"
)

// The limits of fills.
const (
	MaxFillParts      = 256  // of one VolumeFill
	MaxFillCheckFiles = 1000 // of one FillCheck
)

// FeatureVolumeFills is advertised by agents that apply a VolumeFill and answer a FillCheck.
const FeatureVolumeFills = "volume-fills"

// VolumeFill has files that a node copies into a volume before an instance starts. Its parts are stored like mounted
// files: first a manifest, then the content. Exactly one of Checksums and IDs names them, as in a FileMount.
type VolumeFill struct {
	Volume    string   `json:"volume"`
	Checksums []string `json:"checksums,omitempty"`
	IDs       []string `json:"ids,omitempty"`
	// Transient is the number of parts at the end that the server deletes once the volume has their content.
	Transient int `json:"transient,omitempty"`
	// DataID changes when a fill replaces files that are not text. All apps that write to the volume then stop first.
	DataID string `json:"dataId,omitempty"`
	// AfterFailure is set by the server for instances that return to this fill because a later one has failed.
	AfterFailure bool `json:"afterFailure,omitempty"`
}

// String returns the volume with the beginning of the id of its manifest.
func (f VolumeFill) String() string {
	if len(f.IDs) == 0 {
		return f.Volume
	}
	return fmt.Sprintf("%.12s:%s", f.IDs[0], f.Volume)
}

// Parts returns the parts as mounted files, with the name of the volume in place of a path.
func (f VolumeFill) Parts() (parts []FileMount) {
	for _, checksum := range f.Checksums {
		parts = append(parts, FileMount{Path: f.Volume, SHA256: checksum})
	}
	for _, id := range f.IDs {
		parts = append(parts, FileMount{Path: f.Volume, ID: id})
	}
	return parts
}

// LastingParts returns Parts without the transient ones.
func (f VolumeFill) LastingParts() []FileMount {
	parts := f.Parts()
	return parts[:len(parts)-min(max(f.Transient, 0), len(parts))]
}

// LastingMounts returns the files that the server has to keep: StoredMounts without transient parts.
func (r Runtime) LastingMounts() []FileMount {
	all := slices.Clip(r.MountFiles)
	for _, f := range r.VolumeFills {
		all = append(all, f.LastingParts()...)
	}
	return all
}

// StoredMounts returns the files that a node may fetch from the server: MountFiles and the parts of VolumeFills.
func (r Runtime) StoredMounts() []FileMount {
	all := slices.Clip(r.MountFiles)
	for _, f := range r.VolumeFills {
		all = append(all, f.Parts()...)
	}
	return all
}

// VolumeFillField returns the field of an element of Runtime.VolumeFills, for errors.
func VolumeFillField(index int) string { return fmt.Sprintf("runtime.volumeFills[%d]", index) }

func (r Runtime) checkVolumeFills() error {
	if n := len(r.VolumeFills); n > MaxVolumeMounts {
		return InvalidField("runtime.volumeFills", "there are %d, at most %d are allowed", n, MaxVolumeMounts)
	}
	for i, f := range r.VolumeFills {
		at, parts := VolumeFillField(i), f.Parts()
		if err := CheckName(at+".volume", f.Volume); err != nil {
			return err
		}
		if slices.ContainsFunc(r.VolumeFills[:i], func(other VolumeFill) bool { return other.Volume == f.Volume }) {
			return InvalidField(at+".volume", "%s is given twice; keep one", f.Volume)
		}
		if (len(f.Checksums) == 0) == (len(f.IDs) == 0) || len(parts) > MaxFillParts {
			return InvalidField(at, "give 1 to %d parts, either as checksums or as ids", MaxFillParts)
		}
		if f.Transient < 0 || f.Transient >= len(parts) {
			return InvalidField(at+".transient", "%d is not between 0 and %d", f.Transient, len(parts)-1)
		}
		if err := CheckText(at+".dataId", f.DataID, MaxNameBytes); err != nil {
			return err
		}
		for _, part := range parts {
			if err := part.checkContent(at); err != nil {
				return err
			}
		}
	}
	return nil
}

// FillCheck asks which files of a fill would meet a change that was made in the volume.
type FillCheck struct {
	Volume string     `json:"volume"`
	Files  []FillFile `json:"files"`
}

// FillFile is an entry of the manifest of a fill.
type FillFile struct {
	Path    string `json:"path"`    // relative to the source, which itself is "."
	Content string `json:"content"` // "dir", "link:TARGET" or "file:SHA256"
}

// FillState is what a client needs to plan the next fill of a volume.
type FillState struct {
	// Manifest is that of the newest fill among the apps. It is empty if there is none, and for a question.
	Manifest []byte `json:"manifest"`
	// Answer is the description of the volume by its node. It is empty if no node has the volume yet.
	Answer []byte `json:"answer"`
	// Obstacle says why the node cannot be asked; empty if it has answered.
	Obstacle string `json:"obstacle"`
	// Outdated reports that the obstacle is the version of the agent.
	Outdated bool `json:"outdated"`
}

// FillStateRequest asks an agent for a piece of FillState.Answer.
type FillStateRequest struct {
	Volume   string `json:"volume"`
	Question []byte `json:"question"`
	Key      string `json:"key"` // the same for all pieces of an answer
	Offset   int    `json:"offset"`
}

// FillChoice records when an app has last chosen the fill of a volume. The newest choice holds for all apps.
type FillChoice struct {
	Revision     int64 `json:"revision"`
	AfterFailure bool  `json:"afterFailure,omitempty"`
}
