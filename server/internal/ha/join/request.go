package join

import (
	"cmp"
	"net"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// Path is the route at which a server joins, with a token as its key.
const Path = "/servers/join"

// Request is the body of a request to Path.
type Request struct {
	Peer     quorum.Peer
	Via      string // the address at which it has reached the cluster
	Time     time.Time
	Settings map[string]string
}

// Answer has what a new server needs before it has the database.
type Answer struct {
	Member    *quorum.Member
	Authority string   // as PEM, with its key; empty for a member that only votes
	AdminKey  string   // content of the leader's admin.key; may be empty
	Replaced  []string // see package grouprecord
	// EncryptionKey is the content of encryption.key; nil for a member that only votes.
	EncryptionKey []byte
}

// Check refuses a malformed request, and a server with data whose clock or settings differ from the leader's. The
// request may have waited for a leader for up to held.
func (r Request) Check(arrived time.Time, held time.Duration, settings map[string]string) error {
	_, _, badAddress := net.SplitHostPort(r.Peer.Address)
	_, _, badVia := net.SplitHostPort(r.Via)
	if err := cmp.Or(model.CheckName("server-name", r.Peer.ID.Name()), badAddress, badVia); err != nil {
		return model.Errorf(model.Invalid, "this route is for muster server --join-server: %w", err)
	}
	if r.Peer.ID.VoteOnly() {
		return nil
	}
	if skew := r.Time.Sub(arrived).Abs(); skew > quorum.MaxSkew+held {
		return model.Errorf(model.Conflict, "the clocks of this machine and of the leader are %s apart, so keys and "+
			"the leases of exclusive apps would expire at other times after a take-over: synchronise both, "+
			"for example with timedatectl set-ntp true, and start again", skew.Round(time.Second))
	}
	if flags := quorum.Differing(settings, r.Settings); flags != "" {
		return model.Errorf(model.Conflict,
			"this server would run the cluster with other settings after a take-over: give it the leader's %s", flags)
	}
	return nil
}
