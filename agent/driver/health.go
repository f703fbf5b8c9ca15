package driver

import (
	"context"

	"github.com/muster-cloud/muster/model"
)

// Health is the optional ability to detect problems of the host and inside running machines.
type Health interface {
	// Problems returns the current problems of the host's disk and memory. It is quick.
	Problems(ctx context.Context) []model.NodeConditionInput
	// FailedUnits returns a notice for each machine whose systemd has failed units. It queries every machine, which may
	// take seconds.
	FailedUnits(ctx context.Context) []model.NodeConditionInput
}
