package graph

import (
	"context"

	"github.com/muster-cloud/muster/graph/generated"
	"github.com/muster-cloud/muster/graph/transport"
	"github.com/muster-cloud/muster/internal/protocol/packedlog"
	"github.com/muster-cloud/muster/model"
)

func (r *subscriptionResolver) InstanceLogs(ctx context.Context, id string, after *string, tail *int, follow *bool) (<-chan *model.LogPiece, error) {
	in := model.InstanceLogsInput{ID: model.InstanceID(id), After: after, Tail: tail, Follow: value(follow)}
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.LogPiece) error) error {
		return r.registry.AgentCalls.InstanceLogs(ctx, in, yield)
	}), nil
}

func (r *subscriptionResolver) ServiceLogs(ctx context.Context, id string, after *string, tail *int, follow *bool) (<-chan *model.LogPiece, error) {
	in := model.InstanceLogsInput{After: after, Tail: tail, Follow: value(follow)}
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.LogPiece) error) error {
		return r.registry.AgentCalls.ServiceLogs(ctx, model.ServiceID(id), in, yield)
	}), nil
}

func (r *subscriptionResolver) AgentRequests(ctx context.Context, uid string, incarnation int64) (<-chan *model.AgentRequest, error) {
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.AgentRequest) error) error {
		return r.registry.AgentCalls.AgentRequests(ctx, model.NodeUID(uid), incarnation, yield)
	}), nil
}

func (r *mutationResolver) AnswerAgentRequest(ctx context.Context, input model.AgentAnswerInput) (*generated.AnswerAgentRequestPayload, error) {
	wanted, err := r.registry.AgentCalls.AnswerAgentRequest(ctx, input)
	return &generated.AnswerAgentRequestPayload{Wanted: wanted}, err
}

func (r *subscriptionResolver) AppLogs(
	ctx context.Context, id string, filter *model.LogFilter, after *string, tail *int, follow *bool,
) (<-chan *model.AppLogPiece, error) {
	in := model.AppLogsInput{
		ID:     model.AppID(id),
		Filter: value(filter),
		After:  value(after),
		Tail:   tail,
		Follow: value(follow),
	}
	return transport.Produce(ctx, func(ctx context.Context, yield func(*model.AppLogPiece) error) error {
		return r.registry.AgentCalls.AppLogs(ctx, in, yield)
	}), nil
}

func (r *queryResolver) RemovedAppLogs(
	ctx context.Context, uid string, incarnation int64, keys []string,
) ([]string, error) {
	return r.registry.AgentCalls.RemovedAppLogs(ctx, model.NodeUID(uid), incarnation, keys)
}

func (r *Resolver) AppLogPiece() generated.AppLogPieceResolver { return appLogPieceResolver{} }

type appLogPieceResolver struct{}

func (appLogPieceResolver) PackedLines(_ context.Context, piece *model.AppLogPiece) ([]byte, error) {
	return packedlog.Pack(piece.Lines), nil
}

// PositionOf returns the value of the argument `after` that resumes a subscription after an event, or "" if the event
// has none.
func PositionOf(event any) string {
	switch e := event.(type) {
	case *model.LogPiece:
		return e.Place
	case *model.AppLogPiece:
		return e.Place
	case *model.Overview:
		if e.Cursor != nil {
			return e.Cursor.String()
		}
	}
	return ""
}
