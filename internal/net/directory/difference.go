package directory

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"reflect"
	"slices"
)

// Difference returns the part of an update that would change the directory. The result is never Complete.
func (d *Directory) Difference(u *Update) *Update {
	out := &Update{}
	if u.Cluster != nil && !reflect.DeepEqual(*u.Cluster, d.cluster) {
		out.Cluster = u.Cluster
	}
	out.Apps, out.GoneApps = difference(d.apps, u.Apps, u.GoneApps, u.Complete)
	out.Members, out.GoneMembers = difference(d.members, u.Members, u.GoneMembers, u.Complete)
	out.Hosts, out.GoneHosts = mapDifference(d.hosts, u.Hosts, u.GoneHosts, u.Complete)
	out.Feed, out.GoneFeed = mapDifference(d.feed, u.Feed, u.GoneFeed, u.Complete)
	return out
}

// ChangesOnlyNames reports whether an update changes nothing but the feed and the Names of known instances. Only the
// answers of DNS depend on these.
func (d *Directory) ChangesOnlyNames(u *Update) bool {
	if u.Complete || u.Len() == 0 || u.Len() > len(u.Feed)+len(u.GoneFeed)+len(u.Members) {
		return false
	}
	for _, next := range u.Members {
		before := d.members[next.ID]
		if before == nil {
			return false
		}
		renamed := *before
		renamed.Names = next.Names
		if !reflect.DeepEqual(&renamed, next) {
			return false
		}
	}
	return true
}

func (a *App) key() string    { return a.ID }
func (m *Member) key() string { return m.ID }

func difference[R interface{ key() string }](
	have map[string]R, records []R, deleted []string, complete bool,
) (changed []R, gone []string) {
	listed := map[string]bool{}
	for _, r := range records {
		listed[r.key()] = true
		if !reflect.DeepEqual(have[r.key()], r) {
			changed = append(changed, r)
		}
	}
	for _, id := range deleted {
		if _, ok := have[id]; ok {
			gone = append(gone, id)
		}
	}
	if complete {
		for id := range have {
			if !listed[id] {
				gone = append(gone, id)
			}
		}
	}
	return changed, gone
}

// mapDifference is difference for records that an update has by their keys.
func mapDifference[R comparable](
	have, records map[string]R, deleted []string, complete bool,
) (changed map[string]R, gone []string) {
	changed = maps.Clone(records)
	maps.DeleteFunc(changed, func(key string, record R) bool {
		before, known := have[key]
		return known && before == record
	})
	candidates := slices.Values(deleted)
	if complete {
		candidates = maps.Keys(have)
	}
	for key := range candidates {
		_, known := have[key]
		if _, stays := records[key]; known && !stays {
			gone = append(gone, key)
		}
	}
	return changed, gone
}

// Encode returns the update as one line of JSON, with its line feed.
func (u *Update) Encode() []byte {
	text, _ := json.Marshal(u) // cannot fail for these types
	return append(text, '\n')
}

// Decode parses the result of Encode.
func Decode(text []byte) (*Update, error) {
	var u Update
	if err := json.Unmarshal(text, &u); err != nil {
		return nil, err
	}
	if slices.Contains(u.Apps, nil) || slices.Contains(u.Members, nil) {
		return nil, errors.New("a record is null")
	}
	return &u, nil
}

// Digest identifies an encoded snapshot.
func Digest(encoded []byte) string {
	sum := sha256.Sum256(encoded)
	return hex.EncodeToString(sum[:])
}
