package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"strings"
)

// markerPrefix begins the names of markers: small files that one server writes and the others read, which proves that
// they share a target. No volume and no backup has such a name.
const markerPrefix = ".muster-shared-"

// WriteMarker writes a marker for a cluster, and returns its name. The name is new, so that no cache of a network file
// system has an answer for it. Earlier markers are removed if the target allows that.
func WriteMarker(ctx context.Context, place, cluster string) (string, error) {
	target, err := OpenTarget(place)
	if err != nil {
		return "", err
	}
	prefix := markerPrefix + cluster + "-"
	earlier, err := target.Names(ctx, prefix)
	if err != nil {
		return "", err
	}
	for _, marker := range earlier {
		_ = target.Remove(ctx, marker.Name)
	}
	name := prefix + rand.Text()
	files := target.(Repositories) // both kinds of targets implement it
	return name, files.Put(ctx, name, int64(len(name)), strings.NewReader(name))
}

// ReadMarker returns an error unless a place has a marker. NOT_FOUND: the place can be read, but lacks it.
func ReadMarker(ctx context.Context, place, name string) error {
	if !strings.HasPrefix(name, markerPrefix) || strings.Contains(name, "/") {
		return errors.New("that is not the name of a marker")
	}
	files, err := OpenRepositories(place)
	if err != nil {
		return err
	}
	content, err := files.Get(ctx, name)
	if err != nil {
		return err
	}
	defer content.Close()
	text, err := io.ReadAll(io.LimitReader(content, 1024))
	if err == nil && string(text) != name {
		err = errors.New(name + " has other content than was written")
	}
	return err
}
