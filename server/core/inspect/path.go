package inspect

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// NodePaths returns the paths from a node to the others. The past has none.
func (r *Area) NodePaths(ctx context.Context, node *model.Node) []*model.NodePath {
	if r.past != nil {
		return []*model.NodePath{}
	}
	return r.network.Paths(ctx, node)
}

// withPaths adds the paths of a node to its explanation.
func (r *Area) withPaths(ctx context.Context, node *model.Node, why *model.Why) *model.Why {
	if r.past == nil {
		why.Because = append(why.Because, r.network.DescribePaths(ctx, node)...)
	}
	return why
}
