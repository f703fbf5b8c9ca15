package registration

import (
	"cmp"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// streamIdentity tells a stream from a later one of the same name.
//
// The creation time alone can't do that. The replicas of a stream that was restored from a snapshot have slightly
// different creation times, and NATS answers with that of the present leader. The replicas do agree on their Raft
// group, whose name is random. The group alone isn't enough either, because a stream with one replica has none, and
// gets a new group when replicas are added.
type streamIdentity struct {
	created   time.Time
	raftGroup string // empty unless the stream has several replicas
}

func identityOfStream(info *jetstream.StreamInfo) streamIdentity {
	identity := streamIdentity{created: info.Created}
	if info.Cluster != nil {
		identity.raftGroup = info.Cluster.RaftGroup
	}
	return identity
}

// isSame reports whether two identities belong to one stream. A recreated stream differs in both of their parts.
func (i streamIdentity) isSame(other streamIdentity) bool {
	hasSameGroup := i.raftGroup != "" && i.raftGroup == other.raftGroup
	return hasSameGroup || i.created.Equal(other.created)
}

// id returns the value of Listing.StreamID, on which all replicas agree.
func (i streamIdentity) id() string {
	return cmp.Or(i.raftGroup, i.created.UTC().Format(time.RFC3339Nano))
}
