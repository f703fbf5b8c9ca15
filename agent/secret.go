package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// secretSource is the ability of a Registry to provide the values of secrets.
type secretSource interface {
	AssignedSecret(ctx context.Context, uid model.NodeUID, incarnation int64, id string) ([]byte, error)
}

// fetchSecrets is pull for the secrets of a step. The driver has them until discardSecrets.
func (a *Agent) fetchSecrets(ctx context.Context, s step) bool {
	host, mounts := a.o.Driver.(driver.Secrets)
	server, serves := a.o.Registry.(secretSource)
	needed := secretsOf(s)
	if !mounts || !serves || len(needed) == 0 {
		return true
	}
	return a.downloadFor(ctx, s, "fetching its secrets", func(ctx context.Context) (err error) {
		values := map[string][]byte{}
		for _, m := range needed {
			if values[m.ID], err = a.fetchSecret(ctx, server, m.ID); err != nil {
				return fmt.Errorf("fetch the secret %s: %w", m.Path, err)
			}
		}
		host.SetSecrets(s.machine, values)
		return nil
	})
}

// secretsOf returns the secrets that a step needs. Only a new disk needs the user data.
func secretsOf(s step) []model.SecretMount {
	if s.wanted == nil {
		return nil
	}
	secrets := slices.Clone(s.wanted.Runtime.SecretMounts())
	if first := s.wanted.FirstBoot; s.newDisk && first != nil && first.UserDataID != "" {
		secrets = append(secrets, model.SecretMount{Path: "user-data", ID: first.UserDataID})
	}
	return secrets
}

// fetchSecret retries until the server answers, or ctx ends.
func (a *Agent) fetchSecret(ctx context.Context, server secretSource, id string) ([]byte, error) {
	retry := delay.Backoff{First: 250 * time.Millisecond, Max: 5 * time.Second}
	for {
		is, _ := a.identity()
		value, err := server.AssignedSecret(ctx, is.UID, is.Incarnation, id)
		code := model.CodeOf(err)
		if err == nil || code == model.NotFound || code == model.Forbidden || !delay.Sleep(ctx, retry.Next()) {
			return value, err
		}
	}
}

func (a *Agent) discardSecrets(s step) {
	if host, ok := a.o.Driver.(driver.Secrets); ok {
		host.SetSecrets(s.machine, nil)
	}
}
