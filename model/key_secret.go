package model

import (
	"slices"
	"time"
)

// MaxOldSecrets limits the secrets of one key that rotations have replaced, and that are still valid.
const MaxOldSecrets = 100

// OldSecret is a secret of an access key that a rotation has replaced. It stays valid during its overlap.
type OldSecret struct {
	Number int64     `json:"number"` // as in AccessKey.Secret
	Hash   string    `json:"hash"`
	Until  time.Time `json:"until"`
}

// OldSecrets returns the replaced secrets that the key still stores, oldest first. Some may have expired.
func (k *AccessKey) OldSecrets() []OldSecret {
	if k.FormerUntil == nil {
		return nil
	}
	return append(slices.Clone(k.EarlierSecrets), OldSecret{Number: k.Secret - 1, Hash: k.FormerHash, Until: *k.FormerUntil})
}

// OldSecretUntil returns the end of the overlap of a replaced secret, or the zero time if the key has dropped it.
func (k *AccessKey) OldSecretUntil(number int64) time.Time {
	for _, old := range k.OldSecrets() {
		if old.Number == number {
			return old.Until
		}
	}
	return time.Time{}
}

// Rotate gives the key a new secret. The present one stays valid for the overlap. Older ones keep the overlap that they
// were promised, but never outlast the present one, so an overlap of 0 ends them all.
func (k *AccessKey) Rotate(hash string, now time.Time, overlap time.Duration) {
	until := now.Add(overlap)
	earlier := k.OldSecrets()
	for i := range earlier {
		if earlier[i].Until.After(until) {
			earlier[i].Until = until
		}
	}
	k.EarlierSecrets, k.FormerHash, k.FormerUntil = earlier, k.Hash, &until
	k.Hash = hash
	k.Secret++
	k.DropExpiredSecrets(now)
}

// DropExpiredSecrets deletes the replaced secrets whose overlap has ended at a time.
func (k *AccessKey) DropExpiredSecrets(now time.Time) {
	if k.FormerUntil == nil || !now.Before(*k.FormerUntil) {
		k.DropOldSecrets()
		return
	}
	var valid []OldSecret
	for _, old := range k.EarlierSecrets {
		if now.Before(old.Until) {
			valid = append(valid, old)
		}
	}
	k.EarlierSecrets = valid
}

// DropOldSecrets deletes all replaced secrets.
func (k *AccessKey) DropOldSecrets() { k.EarlierSecrets, k.FormerHash, k.FormerUntil = nil, "", nil }
