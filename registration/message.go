package registration

import (
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/muster-cloud/muster/model"
)

// Reason is the reason why an entry is gone.
type Reason string

// The reasons in markers.
const (
	Expired Reason = "MaxAge" // it was not refreshed
	Removed Reason = "Remove" // a publisher removed it
	Purged  Reason = "Purge"  // it is missing, and no marker gives a reason
)

// Message is the last message on a subject of the stream.
type Message struct {
	Subject  string
	Sequence uint64
	At       time.Time // when the server received it
	Origin   string    // uid of the cluster that claims to have written it; "": not muster. It is not authenticated
	TTL      string    // the header, unchanged
	Data     []byte    // the encoded entry; nil for a marker
	// Entry is the decoded entry. It is nil for a marker and for an invalid message, which has Err.
	Entry *model.Registration
	// Gone is set for a marker.
	Gone Reason
	// Retired is set for the marker of an entry that was withdrawn on purpose; see [FindRetired].
	Retired bool
	Err     error
}

// read parses a message of the stream. It does not decode what author has encoded; author may be nil.
func read(subject string, header nats.Header, data []byte, author *Keeper) Message {
	m := Message{Subject: subject, Origin: header.Get(headerOrigin), TTL: header.Get(headerTTL)}
	switch reason := Reason(header.Get(headerReason)); {
	case reason == Expired || reason == Removed || reason == Purged:
		m.Gone, m.Retired = reason, header.Get(headerDetail) == detailRetired
		return m
	case reason != "" && len(data) == 0:
		// The reason is unknown, but an empty message certainly is no entry.
		m.Gone, m.Err = Removed, fmt.Errorf("marker with the unknown reason %.80q", string(reason))
		return m
	}
	m.Data = data
	if author == nil || !author.recognise(&m) {
		m.Entry, m.Err = Decode(subject, data)
	}
	return m
}
