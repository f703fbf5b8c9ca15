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
// field changes nothing, and the consent to risks. It hides secrets, which could be guessed from the stored hash:
// replays compare those.
func comparedInput(input any) (fields map[string]any, err error) {
	text, err := json.Marshal(input)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	delete(fields, model.AcknowledgeField)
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
	switch input := input.(type) {
	case model.SetSecretInput:
		return func(earlier *model.RequestResult) (any, error) { return g.replaySecret(ctx, input, earlier) }
	case generated.SetVolumeBackupKeyInput:
		return func(*model.RequestResult) (any, error) { return g.replayBackupKey(ctx, input) }
	}
	if payload, _ := g.payloadOf(ctx, input, &model.RequestResult{}); payload == nil {
		return nil
	}
	return func(earlier *model.RequestResult) (any, error) { return ifRetained(g.payloadOf(ctx, input, earlier)) }
}

// payloadOf makes the payload of a mutation from an earlier result, and reports whether the object that the payload is
// about still exists. For the input of any other mutation, the payload is nil.
func (g gate) payloadOf(ctx context.Context, input any, earlier *model.RequestResult) (payload any, isRetained bool) {
	instance, service, revision := earlier.Instance, earlier.Service, earlier.Revision
	switch input := input.(type) {
	case generated.StartInstanceInput:
		return &generated.StartInstancePayload{Instance: instance, Revision: revision}, instance != nil
	case generated.StartServiceInput:
		return &generated.StartServicePayload{Service: service, Revision: revision}, service != nil
	case generated.RestartInstanceInput:
		return &generated.RestartInstancePayload{Instance: instance, Revision: revision}, instance != nil
	case model.CloneInstanceInput:
		return &generated.CloneInstancePayload{Instance: instance, Revision: revision}, instance != nil
	case generated.RestartServiceInput:
		return &generated.RestartServicePayload{Service: service, Revision: revision}, service != nil
	case generated.LaunchOneOffInput:
		payload := &generated.LaunchOneOffPayload{Service: service, Revision: revision}
		for _, job := range earlier.VolumeJobs {
			payload.BackupJobs = append(payload.BackupJobs, job.ID)
		}
		return payload, service != nil || len(payload.BackupJobs) > 0
	case generated.RenewHostCertificateInput:
		payload := &generated.RenewHostCertificatePayload{Certificate: earlier.Certificate, Revision: revision}
		return payload, earlier.Certificate != nil
	case generated.RotateAccessKeyInput:
		return &generated.RotateAccessKeyPayload{AccessKey: earlier.Key, Revision: revision}, earlier.Key != nil
	case model.CreateJoinTokenInput:
		return &generated.CreateJoinTokenPayload{JoinToken: earlier.Token, Revision: revision}, earlier.Token != nil
	case model.RecoverAppInput:
		app := g.registry.Seen(ctx).App(input.ID)
		return &generated.RecoverAppPayload{App: app, Jobs: requestedJobs(earlier), Revision: revision}, app != nil
	case model.RecoverProjectInput:
		payload := &generated.RecoverProjectPayload{Apps: earlier.Apps, Jobs: requestedJobs(earlier), Revision: revision}
		return payload, true
	case model.RecoverInstanceInput:
		payload := &generated.RecoverInstancePayload{Instance: instance, Job: firstJob(earlier), Revision: revision}
		return payload, instance != nil
	}
	return volumePayloadOf(input, earlier), firstJob(earlier) != nil
}

// volumePayloadOf is payloadOf for the mutations that return a volume job.
func volumePayloadOf(input any, earlier *model.RequestResult) any {
	job, revision := firstJob(earlier), earlier.Revision
	switch input.(type) {
	case generated.BackUpProjectInput:
		return &generated.BackUpProjectPayload{Jobs: earlier.VolumeJobs, Revision: revision}
	case generated.BackUpVolumeInput:
		return &generated.BackUpVolumePayload{Job: job, Revision: revision}
	case generated.VerifyVolumeBackupInput:
		return &generated.VerifyVolumeBackupPayload{Job: job, Revision: revision}
	case generated.ScanVolumeBackupsInput:
		return &generated.ScanVolumeBackupsPayload{Job: job, Revision: revision}
	case model.RestoreVolumeInput:
		return &generated.RestoreVolumePayload{Job: job, Revision: revision}
	case model.BackUpInstanceInput:
		return &generated.BackUpInstancePayload{Job: job, Revision: revision}
	case model.RestoreInstanceInput:
		return &generated.RestoreInstancePayload{Job: job, Revision: revision}
	case model.ImportVolumeInput:
		return &generated.ImportVolumePayload{Job: job, Revision: revision}
	}
	return nil
}

// requestedJobs leaves out the jobs that a restore adds to set previous volumes aside.
func requestedJobs(earlier *model.RequestResult) []*model.VolumeJob {
	setsAside := func(job *model.VolumeJob) bool { return job.Kind == model.SetAsideJob }
	return slices.DeleteFunc(slices.Clone(earlier.VolumeJobs), setsAside)
}

func firstJob(earlier *model.RequestResult) *model.VolumeJob {
	return cmp.Or(requestedJobs(earlier)...)
}

// ifRetained returns the payload, or NOT_FOUND if the object that it is about has been deleted.
func ifRetained(payload any, isRetained bool) (any, error) {
	if !isRetained {
		return nil, model.Errorf(model.NotFound,
			"the result of this requestId is no longer retained: use a new requestId")
	}
	return payload, nil
}

func (g gate) replaySecret(ctx context.Context, input model.SetSecretInput, earlier *model.RequestResult) (any, error) {
	seen := g.registry.Seen(ctx)
	if !input.Generate && !input.IfMissing && !seen.SecretHasValue(input.Name, input.Value) {
		return nil, otherValueError("secret")
	}
	payload := &model.SetSecretPayload{
		Secret:   seen.Secret(input.Name),
		Changed:  earlier.Secret != nil,
		Revision: earlier.Revision,
	}
	for _, app := range earlier.Apps {
		payload.Apps = append(payload.Apps, model.AppPath(app.Project, app.Name))
	}
	return ifRetained(payload, payload.Secret != nil)
}

func (g gate) replayBackupKey(ctx context.Context, input generated.SetVolumeBackupKeyInput) (any, error) {
	key, revision, err := g.registry.Backups.RevealVolumeBackupKey(ctx, "a repeated request")
	if err != nil {
		return nil, err
	}
	if given := value(input.Key); given != "" && given != key {
		return nil, otherValueError("key")
	}
	return &generated.SetVolumeBackupKeyPayload{Key: &key, Revision: revision}, nil
}

func otherValueError(what string) error {
	return model.Errorf(model.Conflict,
		"this requestId was already used, and the %s has another value: use a new requestId to replace it", what)
}
