package agent

import (
	"time"

	"github.com/muster-cloud/muster/agent/internal/part/volumes"
	"github.com/muster-cloud/muster/model"
)

// partNode is the Node of the packages in internal/part, which document its methods. On Agent they would be public.
type partNode struct{ a *Agent }

func (a *Agent) newVolumes() *volumes.Part {
	return volumes.New(partNode{a}, volumes.Options{
		ID:       a.o.ID,
		StateDir: a.o.StateDir,
		Driver:   a.o.Driver,
		Registry: a.o.Registry,
		Services: a.services,
		Images:   a.o.Images,
		Logger:   a.o.Logger,
	})
}

func (n partNode) Interval() time.Duration   { return n.a.interval() }
func (n partNode) Wants(machine string) bool { return n.a.wants(machine) }
func (n partNode) TriggerFetch()             { n.a.fetchDue.Raise() }
func (n partNode) TriggerReport()            { n.a.reportDue.Raise() }

func (n partNode) Assignments() (*model.Assignments, time.Time) {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	return n.a.state.desired, n.a.state.fetched
}

func (n partNode) AcceptedReport() *model.ReportInstancesInput {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	return n.a.state.accepted
}

func (n partNode) Launches() (all []*model.Assignment) {
	n.a.mu.Lock()
	defer n.a.mu.Unlock()
	for _, s := range n.a.state.busy {
		if s.wanted != nil {
			all = append(all, s.wanted)
		}
	}
	return all
}
