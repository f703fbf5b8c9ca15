package volumefill

import (
	"path"
	"slices"
)

// verdict sorts the paths whose content differs between a record and a manifest.
type verdict struct {
	safe    []string // to write or remove, unless another is unsafe
	unsafe  []string
	present []string // the volume has the wanted content already
	stay    []string // a rollback leaves them
	// besideData has those of safe that lie where services have written, and so are safe only because they are text.
	besideData []string
	// exclusive reports that safe replaces or removes a binary file, which no service may have open meanwhile.
	exclusive bool
}

// isAt reports whether the volume has seen a manifest last.
func (r *record) isAt(m *manifest) bool { return m.ID != "" && m.ID == r.Current }

// isOtherSeries reports whether a manifest is about data that was replaced since. Version 0.3 begins a series after
// each removal of a project, so there only an older one counts.
func (r *record) isOtherSeries(m *manifest) bool {
	return r.Series != "" && r.Series != m.Series && (m.ID != "" || slices.Contains(r.History, m.Series))
}

// isRollback reports whether a manifest is older than the last one.
func (r *record) isRollback(m *manifest) bool {
	if m.ID != "" {
		at := slices.Index(r.History, m.ID)
		return at >= 0 && at < slices.Index(r.History, r.Current)
	}
	for name, last := range r.Entries { // the manifests of version 0.3 only grow
		if e := m.Entries[name]; e.Content != last.Content && e.Time.Before(last.Time) {
			return m.Series == r.Series
		}
	}
	return false
}

// changesOf returns the paths to which a manifest gives another content, or none.
func (r *record) changesOf(m *manifest) question {
	changes := question{}
	for name, e := range m.Entries {
		if e.Content != r.Entries[name].Content {
			changes[name] = e.Size
		}
	}
	rollback := r.isRollback(m)
	for name := range r.Entries {
		if _, stale := changes[databaseOf(name)]; m.Entries[name].Content == "" && (rollback || stale) {
			changes[name] = 0
		}
	}
	for _, name := range m.Removes {
		if r.Entries[name].Content != "" && m.Entries[name].Content == "" {
			changes[name] = 0
		}
	}
	return changes
}

// involvesBinary reports whether a change of a path writes, replaces or removes a binary file.
func (m *manifest) involvesBinary(name string, live entry) bool {
	// A manifest of version 0.3 does not say what is text, and its client would not learn of a refusal.
	return live.isBinary() || m.Entries[name].isBinary() && (m.ID != "" || databaseOf(name) != "")
}

// needsSurvey reports whether it depends on state.Written what judge lets a manifest change. It does for binary files
// and for a rollback. An edit of a text file is judged by that file alone, wherever services have written.
func (r *record) needsSurvey(m *manifest, live map[string]entry) bool {
	for name, now := range live {
		if m.involvesBinary(name, now) {
			return true
		}
	}
	return r.isRollback(m)
}

// judge decides what a manifest may change in a volume. live has the live entry for each of changesOf.
func judge(s *state, m *manifest, live map[string]entry) (v verdict) {
	onlyText := s.isWritten() && s.Record.isRollback(m)
	for _, name := range sortedPaths(live) {
		last, now, wanted := s.Record.Entries[name], live[name], m.Entries[name]
		dir := path.Dir(name)
		written := s.Written[dir] || s.Record.Entries[dir].Content == "" && live[dir].Content != ""
		replaces := now.Content != "" && wanted.Content != ""
		touched := now.Content != last.Content ||
			replaces && (now.Content == directory) != (wanted.Content == directory)
		binary := m.involvesBinary(name, now)
		switch {
		case now.Content == wanted.Content:
			v.present = append(v.present, name)
		case onlyText && (touched || binary || !replaces && !s.failed[name] || last.Adopted):
			v.stay = append(v.stay, name)
		case touched, written && binary:
			v.unsafe = append(v.unsafe, name)
		default:
			v.safe = append(v.safe, name)
			v.exclusive = v.exclusive || binary && now.Content != ""
			if written && wanted.Content != directory && wanted.Content != "" {
				v.besideData = append(v.besideData, name)
			}
		}
	}
	return v
}
