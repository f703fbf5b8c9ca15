package daemon

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/image"
	"github.com/muster-cloud/muster/cli/internal/launchcheck"
	"github.com/muster-cloud/muster/model"
)

const simulatedLog = "This instance is simulated: it runs no program.\n"

// simulatedDriver keeps instances in memory. It has neither processes nor volumes, so no service is ever reported as
// healthy and no data as stored.
type simulatedDriver struct {
	driver.Driver
	obstacle *launchcheck.Obstacle
}

var (
	_ driver.Dialer = simulatedDriver{}
	_ driver.Health = simulatedDriver{}
	_ driver.Images = simulatedDriver{}
	_ driver.Logs   = simulatedDriver{}
)

func (simulatedDriver) Images(context.Context) ([]string, error) { return []string{image.Minimal}, nil }

// DialMachine keeps the agent from connecting to the address of an instance in the real network.
func (simulatedDriver) DialMachine(context.Context, string, string, string) (net.Conn, error) {
	return nil, errors.New("the instances of the simulated node have no network")
}

func (d simulatedDriver) Problems(context.Context) []model.NodeConditionInput {
	return []model.NodeConditionInput{{
		Code:    model.Simulated,
		Message: "it takes no apps, and its instances run no program, because " + d.obstacle.Error(),
		Notice:  true,
	}}
}

func (simulatedDriver) FailedUnits(context.Context) []model.NodeConditionInput { return nil }

func (d simulatedDriver) ReadLog(ctx context.Context, machine string, r driver.LogRead) (driver.LogPart, error) {
	all, err := d.List(ctx)
	if err != nil {
		return driver.LogPart{}, err
	}
	at := slices.IndexFunc(all, func(s driver.Status) bool { return s.Spec.Machine == machine })
	if at < 0 {
		return driver.LogPart{}, driver.ErrNotFound
	}
	const end = int64(len(simulatedLog))
	from := min(max(r.Offset, 0), end)
	if r.Offset < 0 && r.Tail == 0 {
		from = end
	}
	return driver.LogPart{
		Offset: from,
		Data:   []byte(simulatedLog[from:min(from+int64(r.Limit), end)]),
		End:    end,
		Ended:  all[at].State == driver.Exited,
	}, nil
}
