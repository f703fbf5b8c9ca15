package graph

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/99designs/gqlgen/graphql"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/model"
)

// A replay makes the payload for a repeated request.
type replay func(earlier *model.RequestResult) (any, error)

// resolveOnce resolves a mutation, or replays it if its requestId is known.
func (g gate) resolveOnce(ctx context.Context, field *graphql.FieldContext, next graphql.Resolver) (any, error) {
	answer := g.replayOf(ctx, field.Args["input"])
	if answer == nil {
		return next(ctx)
	}
	input, err := comparedInput(field.Args["input"])
	if err != nil {
		return nil, err
	}
	requestID, _ := input["requestId"].(string)
	if requestID == "" {
		return next(ctx)
	}
	var payload any
	mutate := func(ctx context.Context) (err error) {
		payload, err = next(ctx)
		return err
	}
	earlier, err := g.registry.Once(ctx, requestID, []any{field.Field.Name, input}, mutate)
	if earlier != nil {
		return answer(earlier)
	}
	return payload, err
}

// comparedInput returns the fields by which two requests are the same. It omits zero values, so that a new optional
// field changes nothing. It hides secrets, which could be guessed from the stored hash: replays compare those.
func comparedInput(input any) (fields map[string]any, err error) {
	text, err := json.Marshal(input)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	for name, value := range fields {
		if value == nil || reflect.ValueOf(value).IsZero() {
			delete(fields, name)
		} else if name == "value" || name == "key" {
			fields[name] = true
		}
	}
	return fields, nil
}

// replayOf returns the replay for the input of a mutation. It is nil if the mutation has no requestId, or if its area
// of the registry handles that.
func (g gate) replayOf(ctx context.Context, input any) replay {
	switch in := input.(type) {
	case model.SetSecretInput:
		return func(e *model.RequestResult) (any, error) { return g.replaySecret(ctx, in, e) }
	case generated.SetVolumeBackupKeyInput:
		return func(*model.RequestResult) (any, error) { return g.replayBackupKey(ctx, in) }
	case generated.RestartInstanceInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RestartInstancePayload{Instance: e.Instance, Revision: e.Revision}
			return ifRetained(e.Instance, payload)
		}
	case model.CloneInstanceInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.CloneInstancePayload{Instance: e.Instance, Revision: e.Revision}
			return ifRetained(e.Instance, payload)
		}
	case generated.RestartServiceInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RestartServicePayload{Service: e.Service, Revision: e.Revision}
			return ifRetained(e.Service, payload)
		}
	case generated.LaunchOneOffInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.LaunchOneOffPayload{Service: e.Service, Revision: e.Revision}
			for _, j := range e.VolumeJobs {
				payload.BackupJobs = append(payload.BackupJobs, j.ID)
			}
			if len(payload.BackupJobs) > 0 {
				return payload, nil
			}
			return ifRetained(e.Service, payload)
		}
	case generated.RenewHostCertificateInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RenewHostCertificatePayload{Certificate: e.Certificate, Revision: e.Revision}
			return ifRetained(e.Certificate, payload)
		}
	case generated.RotateAccessKeyInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RotateAccessKeyPayload{AccessKey: e.Key, Revision: e.Revision}
			return ifRetained(e.Key, payload)
		}
	case model.CreateJoinTokenInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.CreateJoinTokenPayload{JoinToken: e.Token, Revision: e.Revision}
			return ifRetained(e.Token, payload)
		}
	}
	if answer := g.recoveryReplayOf(ctx, input); answer != nil {
		return answer
	}
	return volumeReplayOf(input)
}

func (g gate) recoveryReplayOf(ctx context.Context, input any) replay {
	switch in := input.(type) {
	case model.RecoverAppInput:
		return func(e *model.RequestResult) (any, error) {
			a := g.registry.Seen(ctx).App(in.ID)
			payload := &generated.RecoverAppPayload{App: a, Jobs: requestedJobs(e), Revision: e.Revision}
			return ifRetained(a, payload)
		}
	case model.RecoverProjectInput:
		return func(e *model.RequestResult) (any, error) {
			return &generated.RecoverProjectPayload{Apps: e.Apps, Jobs: requestedJobs(e), Revision: e.Revision}, nil
		}
	case model.RecoverInstanceInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RecoverInstancePayload{Instance: e.Instance, Job: firstJob(e), Revision: e.Revision}
			return ifRetained(e.Instance, payload)
		}
	}
	return nil
}

func volumeReplayOf(input any) replay {
	switch input.(type) {
	case generated.BackUpProjectInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.BackUpProjectPayload{Jobs: e.VolumeJobs, Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case generated.BackUpVolumeInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.BackUpVolumePayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case generated.VerifyVolumeBackupInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.VerifyVolumeBackupPayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case generated.ScanVolumeBackupsInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.ScanVolumeBackupsPayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case model.RestoreVolumeInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RestoreVolumePayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case model.BackUpInstanceInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.BackUpInstancePayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case model.RestoreInstanceInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.RestoreInstancePayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	case model.ImportVolumeInput:
		return func(e *model.RequestResult) (any, error) {
			payload := &generated.ImportVolumePayload{Job: firstJob(e), Revision: e.Revision}
			return ifRetained(firstJob(e), payload)
		}
	}
	return nil
}

// requestedJobs leaves out the jobs that a restore adds to set previous volumes aside.
func requestedJobs(e *model.RequestResult) []*model.VolumeJob {
	setsAside := func(j *model.VolumeJob) bool { return j.Kind == model.SetAsideJob }
	return slices.DeleteFunc(slices.Clone(e.VolumeJobs), setsAside)
}

func firstJob(e *model.RequestResult) *model.VolumeJob { return cmp.Or(requestedJobs(e)...) }

// ifRetained returns the payload, or NOT_FOUND if the object that it is about has been deleted.
func ifRetained[T any](object *T, payload any) (any, error) {
	if object == nil {
		return nil, model.Errorf(model.NotFound,
			"the result of this requestId is no longer retained: use a new requestId")
	}
	return payload, nil
}

func (g gate) replaySecret(ctx context.Context, in model.SetSecretInput, e *model.RequestResult) (any, error) {
	seen := g.registry.Seen(ctx)
	if !in.Generate && !in.IfMissing && !seen.SecretHasValue(in.Name, in.Value) {
		return nil, otherValueError("secret")
	}
	out := &model.SetSecretPayload{Secret: seen.Secret(in.Name), Changed: e.Secret != nil, Revision: e.Revision}
	for _, a := range e.Apps {
		out.Apps = append(out.Apps, model.AppPath(a.Project, a.Name))
	}
	return ifRetained(out.Secret, out)
}

func (g gate) replayBackupKey(ctx context.Context, in generated.SetVolumeBackupKeyInput) (any, error) {
	key, revision, err := g.registry.RevealVolumeBackupKey(ctx, "a repeated request")
	if err != nil {
		return nil, err
	}
	if given := value(in.Key); given != "" && given != key {
		return nil, otherValueError("key")
	}
	return &generated.SetVolumeBackupKeyPayload{Key: &key, Revision: revision}, nil
}

func otherValueError(what string) error {
	return model.Errorf(model.Conflict,
		"this requestId was already used, and the %s has another value: use a new requestId to replace it", what)
}
