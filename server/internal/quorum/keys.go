package quorum

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
)

const (
	keyBytes = ed25519.SeedSize
	// mostRetired limits Keys.Retired, which each handshake sends.
	mostRetired = 16
)

func newKey() []byte {
	seed := make([]byte, keyBytes)
	_, _ = rand.Read(seed) // never fails
	return seed
}

// Keys has the seeds of the keys that all members share. A key is replaced in three steps: accept the next one, present
// it, and retire the previous one. Members that are one step apart can call each other.
type Keys struct {
	Key      []byte `json:"key"` // the presented one; nil: the server has not joined yet
	Next     []byte `json:"nextKey,omitempty"`
	Previous []byte `json:"previousKey,omitempty"`
	// Holders are the present and former members that may have the newest key.
	Holders []ID `json:"holders,omitempty"`
	// Retired has a certificate of each earlier key. It proves to a server with that key that it was removed.
	Retired [][]byte `json:"retired,omitempty"`
	Group   string   `json:"group,omitempty"` // the result of GroupID; empty: Key is the first one
}

// GroupID identifies the members of one replicated log. It outlasts changes of the members and of their key.
func (k Keys) GroupID() string {
	return cmp.Or(k.Group, fmt.Sprintf("%.8x", sha256.Sum256(append([]byte("group "), k.Key...))))
}

// Accepted returns the seeds of the keys that others may present, beginning with Key.
func (k Keys) Accepted() [][]byte {
	return slices.DeleteFunc([][]byte{k.Key, k.Next, k.Previous}, func(seed []byte) bool { return seed == nil })
}

func (k Keys) isValid() bool {
	return k.Key != nil && !slices.ContainsFunc(k.Accepted(), func(seed []byte) bool { return len(seed) != keyBytes })
}

// isExposed reports whether a former member has a key that is accepted.
func (k Keys) isExposed(peers []Peer) bool {
	return k.Next != nil || k.Previous != nil || len(k.withHolders(peers).Holders) > len(peers)
}

func (k Keys) withHolders(peers []Peer) Keys {
	for _, p := range peers {
		if !slices.Contains(k.Holders, p.ID) {
			k.Holders = append(slices.Clip(k.Holders), p.ID)
		}
	}
	return k
}

// nextStep returns the keys after the next step of a replacement.
func (k Keys) nextStep(peers []Peer) (Keys, error) {
	switch {
	case k.Next != nil:
		k.Previous, k.Key, k.Next = k.Key, k.Next, nil
	case k.Previous != nil:
		notice, err := selfSigned(k.Previous, retiredName)
		if err != nil {
			return k, err
		}
		k.Retired = append([][]byte{notice}, k.Retired[:min(len(k.Retired), mostRetired-1)]...)
		k.Previous = nil
	default:
		k.Group = k.GroupID()
		k.Next = newKey()
		k.Holders = nil
	}
	return k.withHolders(peers), nil
}
