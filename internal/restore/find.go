package restore

import (
	"context"
	"errors"
	"io"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
)

// Candidate is an intact backup.
type Candidate struct {
	backup.Stored
	*Content
}

// Choice is what a key opens at a place.
type Choice struct {
	// Candidates has the newest intact backup of each line, newest first. There is at least one.
	Candidates []Candidate
	// Faults says why newer backups of the same cluster cannot be used.
	Faults []string
}

// Choose verifies results of backup.ListServers until each line has an intact one.
// INVALID: the key opens none, or all are damaged.
func Choose(ctx context.Context, place backup.Target, all []backup.Stored, key string) (*Choice, error) {
	choice := &Choice{}
	found := map[string]bool{} // by epoch
	faults := map[string][]string{}
	wrongKey := false
	for _, b := range all {
		if found[b.Epoch] {
			continue
		}
		content, err := verifyStored(ctx, backup.Below(place, backup.ServerFolder), b.Name, key)
		switch {
		case err == nil:
			found[b.Epoch] = true
			choice.Candidates = append(choice.Candidates, Candidate{b, content})
		case model.CodeOf(err) != model.Invalid:
			return nil, err
		case len(choice.Candidates) == 0:
			wrongKey = wrongKey || errors.Is(err, backup.ErrWrongKey)
			faults[b.Cluster()] = append(faults[b.Cluster()], b.Name+": "+err.Error())
		}
	}
	switch {
	case len(choice.Candidates) > 0:
		choice.Faults = faults[choice.Candidates[0].Cluster()]
		return choice, nil
	case wrongKey:
		return nil, model.Errorf(model.Invalid,
			"the key opens no backup at %s: give the one that muster backup setup has printed", place)
	}
	return nil, model.Errorf(model.Invalid, "found no intact backup at %s: %s", place, faults[all[0].Cluster()][0])
}

func verifyStored(ctx context.Context, folder backup.Target, name, key string) (content *Content, err error) {
	err = readEncrypted(ctx, folder, name, key, func(plain io.Reader) (err error) {
		content, err = Verify(ctx, plain)
		return err
	})
	if err == nil {
		_, err = content.listPool(ctx, folder)
	}
	return content, err
}

// readEncrypted refuses a plain backup: only the key proves that the cluster has written it.
func readEncrypted(ctx context.Context, folder backup.Target, name, key string, read func(io.Reader) error) error {
	return readObject(ctx, folder, name, func(from io.Reader) error {
		plain, err := backup.DecryptWithKey(from, key)
		if err != nil {
			return err
		}
		return read(plain)
	})
}
