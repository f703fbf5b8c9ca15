package deploy

import (
	"context"
	"errors"
	"time"

	"github.com/muster-cloud/muster/model"
)

// secretTime limits how long a server that does not answer delays a check.
const secretTime = 2 * time.Second

// checkSecret fetches a secret for each run of a check, so that a new value is used at once. While the server is away,
// the last value holds.
func (u *unit) checkSecret(ctx context.Context, name string) (string, error) {
	if u.m.o.FetchSecret == nil {
		return "", errors.New("this agent gets no secrets")
	}
	ctx, cancel := context.WithTimeout(ctx, secretTime)
	defer cancel()
	value, err := u.m.o.FetchSecret(ctx, string(u.id)+"/"+name)
	switch {
	case err == nil:
		u.checkSecrets.Store(name, string(value))
	case model.CodeOf(err) == model.NotFound:
		u.checkSecrets.Delete(name)
	}
	if last, found := u.checkSecrets.Load(name); found {
		return last.(string), nil
	}
	return "", err
}
