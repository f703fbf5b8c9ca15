package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// revokeTime is the timeout for revoking the agents' key.
const revokeTime = 10 * time.Second

// agentsKey creates an access key that is limited to the simulated nodes. giveBack revokes it. If the simulation uses
// no key, the agents use none either.
func (s *simulation) agentsKey(ctx context.Context) (text string, giveBack func(), err error) {
	if s.o.Server.Key == "" {
		return "", func() {}, nil
	}
	in := model.CreateAccessKeyInput{Name: s.o.Prefix, Role: model.NodeAgent, Scope: &model.KeyScope{Nodes: []string{s.o.Prefix + "-*"}}}
	if s.o.Duration > 0 { // in case the process is killed before it revokes the key
		in.ExpiresAt = new(time.Now().Add(s.o.Duration + s.o.Ramp + time.Hour))
	}
	made, err := s.api.CreateAccessKey(ctx, in)
	switch {
	case err != nil:
		return "", nil, model.Errorf(model.CodeOf(err), "make a key for the agents: %w", err)
	case made.Text == nil:
		return "", nil, fmt.Errorf("make a key for the agents: the server did not show it")
	}
	return *made.Text, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeTime)
		defer cancel()
		ctx = client.WithAcknowledge(ctx, model.WarnNodeInUse) // the simulated nodes may stay in the cluster
		if _, err := s.api.RevokeAccessKey(ctx, made.AccessKey.ID); err != nil {
			s.o.Logger.Warn("the agents' key is left: revoke it", "key", made.AccessKey.ID, "err", err)
		}
	}, nil
}
