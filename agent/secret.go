package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/steps"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// secretSource is the ability of a Registry to provide the values of secrets.
type secretSource interface {
	AssignedSecret(ctx context.Context, uid model.NodeUID, incarnation int64, id string) ([]byte, error)
}

// fetchSecrets downloads the secrets of a step, and reports whether the step can continue. The driver has them until
// discardSecrets.
func (a *Agent) fetchSecrets(ctx context.Context, step steps.Step) bool {
	host, canMount := a.options.Driver.(driver.Secrets)
	server, canServe := a.options.Registry.(secretSource)
	needed := secretsOf(step)
	if !canMount || !canServe || len(needed) == 0 {
		return true
	}
	return a.downloadFor(ctx, step, "fetching its secrets", func(ctx context.Context) (err error) {
		values := map[string][]byte{}
		for _, mount := range needed {
			if values[mount.ID], err = a.fetchSecret(ctx, server, mount.ID); err != nil {
				return fmt.Errorf("fetch the secret %s: %w", mount.Path, err)
			}
		}
		host.SetSecrets(step.Machine, values)
		return nil
	})
}

// secretsOf returns the secrets that a step needs. Only a new disk needs the user data.
func secretsOf(step steps.Step) []model.SecretMount {
	if step.Wanted == nil {
		return nil
	}
	secrets := slices.Clone(step.Wanted.Runtime.SecretMounts())
	if first := step.Wanted.FirstBoot; step.NewDisk && first != nil && first.UserDataID != "" {
		secrets = append(secrets, model.SecretMount{Path: "user-data", ID: first.UserDataID})
	}
	return secrets
}

// fetchSecret retries until the server answers, or ctx ends.
func (a *Agent) fetchSecret(ctx context.Context, server secretSource, id string) ([]byte, error) {
	retry := delay.Backoff{First: 250 * time.Millisecond, Max: 5 * time.Second}
	for {
		self, _ := a.identity()
		value, err := server.AssignedSecret(ctx, self.UID, self.Incarnation, id)
		code := model.CodeOf(err)
		isAnswered := err == nil || code == model.NotFound || code == model.Forbidden
		if isAnswered || !delay.Sleep(ctx, retry.Next()) {
			return value, err
		}
	}
}

func (a *Agent) discardSecrets(step steps.Step) {
	if host, ok := a.options.Driver.(driver.Secrets); ok {
		host.SetSecrets(step.Machine, nil)
	}
}
