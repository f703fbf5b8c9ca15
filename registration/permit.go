package registration

import (
	"context"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// permitted is a Publisher that asks before each message. The expected sequence is older than the answer, so a message
// that is delayed afterwards cannot overwrite a later one.
type permitted struct {
	Publisher
	permit func(context.Context) error
}

func withPermit(p Publisher, permit func(context.Context) error) Publisher {
	if permit == nil {
		return p
	}
	if batches, ok := p.(batchPublisher); ok {
		return permittedBatches{permitted{p, permit}, batches}
	}
	return permitted{p, permit}
}

func (p permitted) Publish(ctx context.Context, r *model.Registration, after uint64) (uint64, error) {
	if err := p.permit(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return p.Publisher.Publish(ctx, r, after)
}

func (p permitted) Remove(ctx context.Context, subject string, after uint64) (uint64, error) {
	if err := p.permit(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return p.Publisher.Remove(ctx, subject, after)
}

func (p permitted) Retire(ctx context.Context, subject string, after uint64) (uint64, error) {
	if err := p.permit(ctx); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return p.Publisher.Retire(ctx, subject, after)
}

// permittedBatches asks once for all messages of a batch.
type permittedBatches struct {
	permitted
	batches batchPublisher
}

func (p permittedBatches) publishAll(ctx context.Context, jobs []job) []receipt {
	if err := p.permit(ctx); err != nil {
		return slices.Repeat([]receipt{{err: fmt.Errorf("%w: %w", ErrUnavailable, err)}}, len(jobs))
	}
	return p.batches.publishAll(ctx, jobs)
}
