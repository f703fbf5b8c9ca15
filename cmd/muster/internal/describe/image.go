package describe

import "github.com/muster-cloud/muster/internal/text/phrase"

// ImageName returns an image's name, with the digest if it came from the server.
func ImageName(name, digest string) string {
	if digest == "" {
		return name
	}
	return name + " (" + phrase.ShortDigest(digest) + ")"
}
