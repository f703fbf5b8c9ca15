package server

import (
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/keyfile"
	"github.com/muster-cloud/muster/registration"
)

// feedDir is the directory of the embedded NATS server's data, in the data directory.
const feedDir = "nats"

// FeedOptions are the settings of the discovery feed. The zero value publishes nothing. The server uses NATS only with
// Publish and one of Listen, URL and Context.
type FeedOptions struct {
	Publish     string        // jetstream, nats (best effort) or noop (disabled); default: noop
	Listen      string        // address of the embedded NATS server for other clients; default: none
	TokenFile   string        // file with the token of these clients, readable only by its owner
	URL         string        // URL of an external NATS server or cluster; default: none, use the embedded one
	Context     string        // context of the nats CLI with URL and credentials; default: none
	Credentials string        // file with the JWT and seed of a NATS user; default: none
	Stream      string        // name of the stream; default: registration.DefaultStream
	Replicas    int           // 1 to 5; default: 1
	MaxAge      time.Duration // lifetime of entries without a TTL; default: registration.DefaultMaxAge
}

// Validate checks the settings.
func (o *FeedOptions) Validate() error {
	feed := o.feed("")
	feed.Origin, feed.Embedded.Token = "x", "x" // set later
	return feed.Validate()
}

// feed converts the settings to those of package registration.
func (o *FeedOptions) feed(dir string) registration.FeedOptions {
	kind := registration.Kind(o.Publish)
	if kind == "" {
		kind = registration.Noop
	}
	return registration.FeedOptions{
		Kind:     kind,
		Embedded: registration.EmbeddedOptions{Dir: dir, Listen: o.Listen},
		Connect:  registration.ConnectOptions{URL: o.URL, Context: o.Context, Credentials: o.Credentials},
		Stream:   registration.StreamOptions{Name: o.Stream, Replicas: o.Replicas, MaxAge: o.MaxAge},
	}
}

// token reads the token for clients of the embedded NATS server.
func (o *FeedOptions) token() (string, error) {
	if o.TokenFile == "" {
		return "", nil
	}
	text, err := keyfile.ReadText(o.TokenFile)
	if err != nil {
		return "", fmt.Errorf("--nats-token-file: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}
