package graph

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

func (r *instanceResolver) Output(ctx context.Context, instance *model.Instance) (string, error) {
	return r.seen(ctx).InstanceOutput(instance), nil
}
