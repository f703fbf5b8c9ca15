package sim

import (
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/model"
)

// mirror tracks the state of the simulation's nodes and instances from subscriptions.
type mirror struct {
	mu        sync.Mutex
	nodes     map[model.NodeUID]model.NodeStatus
	instances map[model.InstanceID]model.InstanceStatus
	taken     map[model.InstanceID]bool // already chosen for replacement
}

func newMirror() *mirror {
	return &mirror{
		nodes: map[model.NodeUID]model.NodeStatus{}, instances: map[model.InstanceID]model.InstanceStatus{},
		taken: map[model.InstanceID]bool{},
	}
}

// followNodes updates the nodes until ctx ends.
func (m *mirror) followNodes(ctx context.Context, api *client.Client, labels model.Map) error {
	return ended(api.WatchNodes(ctx, &model.NodeFilter{Labels: labels}, client.WatchOptions{StartOver: true}, func(e client.Event) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		switch {
		case e.Type == client.EventRestart:
			clear(m.nodes)
		case e.Node != nil && (e.Left || e.Node.Status == model.Pruned):
			delete(m.nodes, e.Node.UID)
		case e.Node != nil:
			m.nodes[e.Node.UID] = e.Node.Status
		}
		return nil
	}))
}

// followInstances updates the instances until ctx ends. It calls started when an instance has become RUNNING.
func (m *mirror) followInstances(ctx context.Context, api *client.Client, labels model.Map, started func(client.Event)) error {
	return ended(api.WatchInstances(ctx, &model.InstanceFilter{Labels: labels}, client.WatchOptions{StartOver: true}, func(e client.Event) error {
		m.mu.Lock()
		defer m.mu.Unlock()
		switch {
		case e.Type == client.EventRestart:
			clear(m.instances)
		case e.Instance != nil && (e.Left || e.Instance.Status == model.Terminated):
			delete(m.instances, e.Instance.ID)
			delete(m.taken, e.Instance.ID)
		case e.Instance != nil:
			m.instances[e.Instance.ID] = e.Instance.Status
			if e.Type == model.EventChange && e.Instance.Status == model.Running && e.PreviousStatus == string(model.Provisioning) {
				started(e)
			}
		}
		return nil
	}))
}

// ended ignores the error of a cancelled watch.
func ended(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// counts returns the number of nodes and instances in each status.
func (m *mirror) counts() (nodes map[model.NodeStatus]int, instances map[model.InstanceStatus]int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	nodes, instances = map[model.NodeStatus]int{}, map[model.InstanceStatus]int{}
	for status := range maps.Values(m.nodes) {
		nodes[status]++
	}
	for status := range maps.Values(m.instances) {
		instances[status]++
	}
	return nodes, instances
}

// take chooses an instance to replace: an ended one if possible, otherwise a running one. No instance is chosen twice.
// It returns "" if there is none.
func (m *mirror) take() model.InstanceID {
	m.mu.Lock()
	defer m.mu.Unlock()
	var chosen model.InstanceID
	for id, status := range m.instances { // in random order
		if m.taken[id] {
			continue
		}
		if status == model.Failed || status == model.Stopped || status == model.Lost {
			chosen = id
			break
		}
		if status == model.Running {
			chosen = id
		}
	}
	if chosen != "" {
		m.taken[chosen] = true
	}
	return chosen
}
