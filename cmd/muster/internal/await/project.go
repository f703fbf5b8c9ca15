package await

import (
	"context"
	"errors"
	"fmt"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

// Verdict returns the state of a project once the version in state has its verdict. It calls show with each new
// reason of the wait. It returns a *exit.WaitError at the deadline of ctx, or if the version is replaced first.
func Verdict(
	ctx context.Context, api *client.Client, name string, state *model.AppliedProject, show func(reason string),
) (*model.AppliedProject, error) {
	if !state.Verdict.Is(model.VersionPending) {
		return state, nil
	}
	reason := ""
	judged, err := api.WaitForVerdict(ctx, name, func(p *model.AppliedProject) {
		if p.Verdict.Is(model.VersionPending) && p.Verdict.Reason != "" && p.Verdict.Reason != reason {
			reason = p.Verdict.Reason
			show(reason)
		}
	})
	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		return nil, &exit.WaitError{Text: fmt.Sprintf("version %d of %s has no verdict within --wait-timeout; the server "+
			"continues, see muster project history %[2]s", state.Version, name)}
	case err != nil:
		return nil, err
	case judged.Version != state.Version, judged.Status == model.ProjectRemoved:
		return nil, NewReplacedError(name)
	}
	return judged, nil
}

// NewReplacedError returns the error of a wait for a version of a project that a later request has replaced.
func NewReplacedError(name string) error {
	return &exit.WaitError{Text: "a later request has changed " + name + "; see muster project history " + name}
}
