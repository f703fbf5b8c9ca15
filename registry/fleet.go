package registry

import (
	"context"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/discovery"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// This file forwards to package fleet, which documents details and errors.

// DrainNode cordons a node and waits until its instances end.
func (r *Registry) DrainNode(ctx context.Context, in model.DrainNodeInput) (*model.Node, int64, error) {
	return r.fleet.DrainNode(ctx, in)
}

// Instance returns the instance, or nil when there is none.
func (s Seen) Instance(id model.InstanceID) *model.Instance {
	return s.r.fleet.Instance(s.scope, id)
}

// Instances returns a page of the instances in order of their number.
func (s Seen) Instances(f *model.InstanceFilter, page model.PageInput) (*model.InstanceConnection, error) {
	return s.r.insight.Instances(s.scope, f, page)
}

// LaunchInstance creates an instance and places it on a node.
func (r *Registry) LaunchInstance(ctx context.Context, in model.LaunchInstanceInput) (*model.Instance, int64, error) {
	return r.fleet.LaunchInstance(ctx, in)
}

// StartInstance starts an instance that was stopped or has failed, on its node and with a new generation.
func (r *Registry) StartInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.fleet.StartInstance(ctx, id)
}

// RestartInstance stops an instance and starts it with a new generation.
func (r *Registry) RestartInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.fleet.RestartInstance(ctx, id)
}

// StopInstance stops an instance, which keeps its id and its disk.
func (r *Registry) StopInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.fleet.StopInstance(ctx, id)
}

// TerminateInstance deletes an instance and its disk.
func (r *Registry) TerminateInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.fleet.TerminateInstance(ctx, id)
}

// AdoptInstance takes an UNKNOWN instance and its services under management.
func (r *Registry) AdoptInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.fleet.AdoptInstance(ctx, id)
}

// LabelNode edits a node's labels.
func (r *Registry) LabelNode(ctx context.Context, in model.LabelInput) (*model.Node, int64, error) {
	return r.fleet.LabelNode(ctx, in)
}

// UpdateInstance changes settings of an instance. A new size applies at its next start. NO_CAPACITY: that size does not
// fit on its node; CONFLICT: the instance belongs to an app or a job.
func (r *Registry) UpdateInstance(ctx context.Context, in model.UpdateInstanceInput) (*model.Instance, int64, error) {
	return r.fleet.UpdateInstance(ctx, in)
}

// RescueInstance restarts an instance once without its init, command and services.
func (r *Registry) RescueInstance(ctx context.Context, id model.InstanceID) (*model.Instance, int64, error) {
	return r.fleet.RescueInstance(ctx, id)
}

// LabelInstance edits an instance's labels.
func (r *Registry) LabelInstance(ctx context.Context, in model.LabelInput) (*model.Instance, int64, error) {
	return r.fleet.LabelInstance(ctx, in)
}

// Node returns the node of that id or uid, or nil when there is none.
func (s Seen) Node(id string) *model.Node { return s.r.fleet.Node(s.scope, id) }

// Nodes returns a page of the nodes in order of their id.
func (s Seen) Nodes(f *model.NodeFilter, page model.PageInput) (*model.NodeConnection, error) {
	return s.r.insight.Nodes(s.scope, f, page)
}

// Allocated returns the capacity that a node's instances have reserved.
func (r *Registry) Allocated(n *model.Node) *model.Capacity { return r.fleet.Allocated(n) }

// Free returns the capacity that a node has left for new instances, with over-commitment.
func (r *Registry) Free(n *model.Node) *model.Capacity { return r.fleet.Free(n) }

// DesiredRevision returns the revision of the last change to the node's assignments.
func (r *Registry) DesiredRevision(n *model.Node) int64 { return r.fleet.DesiredRevision(n) }

// CordonNode excludes a node from the placement of new instances.
func (r *Registry) CordonNode(ctx context.Context, id, reason string) (*model.Node, int64, error) {
	return r.fleet.CordonNode(ctx, id, reason)
}

// UncordonNode permits new instances on a node again.
func (r *Registry) UncordonNode(ctx context.Context, id string) (*model.Node, int64, error) {
	return r.fleet.UncordonNode(ctx, id)
}

// RemoveNode removes a node from the registry.
func (r *Registry) RemoveNode(ctx context.Context, id string) (*model.Node, int64, error) {
	return r.fleet.RemoveNode(ctx, id)
}

// ForgetNode deletes all records of a machine that is gone or was removed: its name becomes free, its keys are revoked,
// and its instances are terminated in the registry.
func (r *Registry) ForgetNode(ctx context.Context, id string) (*model.Node, int64, error) {
	return r.fleet.ForgetNode(ctx, id)
}

// PendingBecause returns why each node refuses a waiting instance now, in order of the nodes' ids and limited to
// `first` nodes in the caller's scope.
func (s Seen) PendingBecause(i *model.Instance, first *int) ([]*model.Refusal, error) {
	return s.r.fleet.PendingBecause(s.scope, i, first)
}

// DeployService creates a service in an existing instance, or in a new instance that it launches.
func (r *Registry) DeployService(ctx context.Context, in model.DeployServiceInput) (*model.Service, int64, error) {
	return r.fleet.DeployService(ctx, in)
}

// PortWarnings returns the warnings about the ports of a service to deploy.
func (r *Registry) PortWarnings(in model.DeployServiceInput) []model.Warning {
	return r.fleet.PortWarnings(in)
}

// RegisterService adds a process that already runs, in an instance or at an address, as a service. FORBIDDEN: the
// key does not cover its address, one of its checks or one of its entries.
func (r *Registry) RegisterService(ctx context.Context, in model.RegisterServiceInput) (*model.Service, int64, error) {
	before := r.View()
	service, revision, err := r.fleet.RegisterService(ctx, in, discovery.CheckEntries)
	r.discovery.AwaitEntries(ctx, before, service)
	return service, revision, err
}

// SetMaintenance begins, changes or ends the maintenance of a service, or of the services of a node. CONFLICT: the
// service is a replica.
func (r *Registry) SetMaintenance(ctx context.Context, in model.SetMaintenanceInput) (*model.SetMaintenancePayload, error) {
	before := r.View()
	result, err := r.fleet.SetMaintenance(ctx, in)
	if err != nil {
		return nil, err
	}
	r.discovery.AwaitEntries(ctx, before, result.Services...)
	return result, nil
}

// UpdateService changes the ports, checks and feed entries of a registered service. CONFLICT: the service was deployed,
// or is a replica.
func (r *Registry) UpdateService(ctx context.Context, in model.UpdateServiceInput) (*model.Service, int64, error) {
	before := r.View()
	service, revision, err := r.fleet.UpdateService(ctx, in, discovery.CheckEntries)
	r.discovery.AwaitEntries(ctx, before, service)
	return service, revision, err
}

// StartService starts a service that has ended or was stopped.
func (r *Registry) StartService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.fleet.StartService(ctx, id)
}

// RestartService stops a service and starts it again.
func (r *Registry) RestartService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.fleet.RestartService(ctx, id)
}

// StopService stops a service, which keeps its id, its files and its log.
func (r *Registry) StopService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	return r.fleet.StopService(ctx, id)
}

// RemoveService deletes a service, and the instance that was launched for it.
func (r *Registry) RemoveService(ctx context.Context, id model.ServiceID) (*model.Service, int64, error) {
	before := r.View()
	service, revision, err := r.fleet.RemoveService(ctx, id)
	r.discovery.AwaitEntries(ctx, before, service)
	return service, revision, err
}

// Service returns the service, or nil when there is none.
func (s Seen) Service(id model.ServiceID) *model.Service { return s.r.fleet.Service(s.scope, id) }

// Services returns a page of the services in order of their number.
func (s Seen) Services(f *model.ServiceFilter, page model.PageInput) (*model.ServiceConnection, error) {
	return s.r.insight.Services(s.scope, f, page)
}

// ServicesOf returns the services of an instance that are not removed.
func (r *Registry) ServicesOf(i *model.Instance) []*model.Service { return r.fleet.ServicesOf(i) }

// ServiceHealth returns the health of a service, including that of its instance and node.
func (r *Registry) ServiceHealth(s *model.Service) model.ServiceHealth {
	return r.fleet.ServiceHealth(s)
}

// ServiceEvidence returns why a service is not healthy, or nil when it is.
func (r *Registry) ServiceEvidence(s *model.Service) *model.Evidence {
	return r.fleet.ServiceEvidence(s)
}

// ResponseTimes returns those of each check that the server runs for a service. INVALID: the span is above a day.
func (r *Registry) ResponseTimes(s *model.Service, span time.Duration) ([]*model.ResponseTimes, error) {
	return r.fleet.ResponseTimes(s, span)
}

// ExternalResults walks all external services with the present results of their checks.
func (r *Registry) ExternalResults(yield func(*model.Service, []model.CheckResult) bool) {
	for service := range state.ExternalServices(r.View()) {
		if !yield(service, r.fleet.CheckResults(service)) {
			return
		}
	}
}

// CheckResults returns the results of a service's checks, with their last output if it is known.
func (r *Registry) CheckResults(s *model.Service) []model.CheckResult {
	return r.fleet.CheckResultsThen(s)
}
