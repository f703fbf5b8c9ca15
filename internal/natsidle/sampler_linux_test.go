package natsidle_test

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/nats-io/nats-server/v2/server/pse"

	"github.com/muster-cloud/muster/internal/natsidle"
)

func TestStopSampler_TakesItsFileAway(t *testing.T) {
	natsidle.StopSampler()
	if err := pse.ProcUsage(new(float64), new(int64), new(int64)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("measuring returned %v", err)
	}
}
