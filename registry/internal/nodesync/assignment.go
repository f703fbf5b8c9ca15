package nodesync

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Assignments returns everything that a node should run. UNKNOWN_NODE: the agent must register again; SUPERSEDED: it
// must stop.
func (r *Area) Assignments(ctx context.Context, uid model.NodeUID, incarnation int64) (*model.Assignments, error) {
	v, n, err := r.beginFetch(ctx, uid, incarnation)
	if err != nil {
		return nil, err
	}
	return r.nodeAssignments(v, n, slices.Collect(v.InstancesOn(uid))), nil
}

// beginFetch renews the leases of a node, and returns the state from which its assignments are made.
func (r *Area) beginFetch(ctx context.Context, uid model.NodeUID, incarnation int64) (View, *model.Node, error) {
	v := r.View()
	n, err := r.CallingNode(ctx, v, uid, incarnation)
	if err != nil {
		return v, nil, err
	}
	if r.heartbeats.Beats.OwesReport(uid) {
		// After a restore from a backup, the node may have machines whose names now belong to other instances.
		return v, nil, model.Errorf(model.UnknownNode,
			"node %s has not reported its instances since the server started: register the node again", n.ID)
	}
	r.heartbeats.Leases.Renew(uid)
	v = r.View()
	n, err = r.CallingNode(ctx, v, uid, incarnation)
	return v, n, err
}

// nodeAssignments returns the assignments of a node for the given instances, which must include all that mount volumes.
// If an assignment can change without a change of its instance or its services, isVolatile must know it.
func (r *Area) nodeAssignments(v View, n *model.Node, instances []*model.Instance) *model.Assignments {
	desired := v.Allocation(n.UID).DesiredRevision
	a := &model.Assignments{
		Epoch:           v.Meta().Lineage.Label(desired),
		DesiredRevision: desired,
		Subnet:          n.Subnet,
		Instances:       []*model.Assignment{},
	}
	now := r.Opts.Now()
	for _, i := range instances {
		// The services of an UNKNOWN instance continue until an operator adopts or terminates the instance.
		isUnknownAndEmpty := i.Status == model.Unknown && len(v.ServicesOf(i.ID)) == 0
		if i.Status == model.Terminated || isUnknownAndEmpty {
			continue
		}
		assigned := instanceAssignment(v, i, now)
		assigned = withJobRun(v, i, assigned)
		assigned = withIsolation(v, n, assigned)
		assigned = withUserNamespace(n, assigned)
		a.Instances = append(a.Instances, assigned)
	}
	for _, p := range r.participants {
		p.Assign(v, n, a)
	}
	return a
}

// instanceAssignment returns what a node needs to know to run an instance and its services.
func instanceAssignment(v View, i *model.Instance, now time.Time) *model.Assignment {
	longest := time.Duration(0)
	services := v.ServicesOf(i.ID)
	var runtime model.Runtime
	for _, s := range services {
		longest = max(longest, s.DrainFor)
		if s.OwnsInstance {
			runtime = s.Runtime
		}
	}
	runtime.StopGrace = cmp.Or(i.StopGrace, runtime.StopGrace)
	if i.UserNamespace {
		runtime.UserNamespace = new(true)
	}
	addr := i.Addr
	if i.Isolated {
		addr = ""
	}
	project, app := core.OwnerOf(v, i)
	if s := core.ReplicaIn(v, i); s == nil || s.Replica.Number == 0 {
		app = ""
	}
	mustNotStart := i.Status == model.Stopped || i.Status == model.Failed || i.Status == model.Unknown
	ownsInstance := func(s *model.Service) bool { return s.OwnsInstance }
	return &model.Assignment{
		ID: i.ID, Generation: i.Generation, Machine: i.Machine, Desired: i.Desired,
		Ended: i.Desired == model.WantRunning && mustNotStart,
		Name:  i.Name, BaseImage: i.BaseImage, ImageDigest: i.ImageDigest, Command: i.Command, Env: i.Env,
		CPULimit: i.CPULimit, MemLimitMB: i.MemLimitMB, Addr: addr, Volumes: i.Volumes, DiskLimitMB: i.DiskLimitMB,
		Entrypoint: i.Entrypoint, Capabilities: i.AddedCapabilities, Lease: i.Lease,
		Idle:  slices.ContainsFunc(services, ownsInstance),
		Drain: fleet.DrainTimeLeft(i.DrainUntil, longest, now), Services: serviceAssignments(v, services, now),
		Runtime: runtime, StartsOffline: startsOffline(v, i, services), Project: project, App: app,
		FirstBoot: i.FirstBoot, Rescue: i.Rescue, Nesting: i.Nesting,
	}
}

// withIsolation makes an instance of an isolated project internal, so that its node starts it only with its record of
// the directory. A node whose agent was replaced by an older one has to stop it.
func withIsolation(v View, n *model.Node, a *model.Assignment) *model.Assignment {
	if !core.IsIsolated(v, a.Project) {
		return a
	}
	a.Runtime.Internal = new(true)
	// The agent after a boot may be older.
	a.StartsOffline = a.StartsOffline && state.CopyNamed(v, a.Project) == nil
	if a.Desired == model.WantRunning && !slices.Contains(n.Features, model.FeatureIsolation) {
		a.Desired = model.WantStopped
	}
	return a
}

// startsOffline reports whether a node may start an instance after a boot without asking the server. That excludes
// replicas which must never run twice, and commands that run once.
func startsOffline(v View, i *model.Instance, services []*model.Service) bool {
	for _, s := range services {
		if s.OneOff() {
			return false
		}
		if s.Replica == nil {
			continue
		}
		release := v.Release(s.Replica.AppID, s.Replica.Release)
		if release == nil || release.Exclusive || s.Replica.Number == 0 {
			return false
		}
	}
	return i.Lease == 0 && !i.Isolated
}

// serviceAssignments returns the assignments for the services of an instance.
func serviceAssignments(v View, services []*model.Service, now time.Time) []*model.ServiceAssignment {
	out := []*model.ServiceAssignment{}
	for _, s := range services {
		if s.Gone() {
			continue
		}
		getsNoRequests := s.Replica != nil && !state.GetsRequests(s.Replica)
		standby := getsNoRequests || v.AnyInstance(s.InstanceID).Isolated
		env := core.ProcessEnv(v, s)
		assigned := &model.ServiceAssignment{
			ID: s.ProcessID(), Generation: s.Generation, Name: s.Name, Desired: s.Desired, Announced: isOnlyWatched(s),
			Drain:     fleet.DrainTimeLeft(s.DrainUntil, s.DrainFor, now),
			Ended:     s.Desired == model.WantRunning && hasExited(s.Status),
			DeployURL: s.DeployURL, SHA256: s.SHA256, Command: s.Command, Env: env, User: s.User, Dir: s.Dir,
			Port: s.Port, Publish: s.Publish, Checks: s.Checks, Restart: s.Restart, StopSignal: s.StopSignal,
			Record: recordOf(v, s), MissingEnv: missingEnv(s, env),
			SharedPort: s.SharedPort(), Standby: standby,
			Runtime: s.Runtime,
		}
		if s.Replica != nil {
			assigned.Release = s.Replica.Release
			if app := v.App(s.Replica.AppID); app != nil {
				assigned.AppLog = app.LogKey()
				assigned.LogPath = logPath("apps", app.Project, app.Name)
			}
		}
		out = append(out, assigned)
	}
	return out
}

// isOnlyWatched reports whether a node should check and expose a service without managing its process.
func isOnlyWatched(s *model.Service) bool {
	if s.Process != "" && s.Desired == model.WantTerminated {
		return false // its node has a process to end, even if the service was announced
	}
	return s.Announced || s.Status == model.ServiceUnknown
}
