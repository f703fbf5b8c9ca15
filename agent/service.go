package agent

import (
	"cmp"
	"context"
	"maps"

	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/deploy"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

// deployment returns the options for the manager of services.
func (a *Agent) deployment() deploy.Options {
	o := a.o.Deploy
	o.Driver, o.Logger, o.Changed = a.o.Driver, a.o.Logger, a.reportDue.Raise
	o.StopGrace = cmp.Or(o.StopGrace, a.o.Grace)
	o.HasRequests = a.traffic.HasIngressConnections
	o.IsLastReplica = a.traffic.IsLastReplica
	o.AwaitReports = a.awaitConnection
	if server, ok := a.o.Registry.(secretSource); ok {
		o.FetchSecret = func(ctx context.Context, id string) ([]byte, error) {
			is, _ := a.identity()
			return server.AssignedSecret(ctx, is.UID, is.Incarnation, id)
		}
	}
	if o.Uploads == nil {
		o.Uploads, _ = a.o.Registry.(artifact.Uploads)
	}
	if o.Ports != nil {
		o.Ports = vacatingPorts{o.Ports, a}
	}
	return o
}

// wantServices passes the desired services and the state of their machines to the manager of services.
func (a *Agent) wantServices(machines []driver.Status) {
	a.mu.Lock()
	desired, fetched, k := a.state.desired, a.state.fetched, a.marksLocked()
	k.remove = maps.Clone(k.remove)
	a.mu.Unlock()
	a.order.SetInstances(desired, machines)
	if desired == nil {
		return
	}
	running, hangs := map[string]bool{}, map[string]bool{}
	for _, m := range machines {
		running[m.Spec.Machine] = m.State == driver.Running && !m.Booting && !m.Spec.Rescue
		hangs[m.Spec.Machine] = m.BootHangs
	}
	all := places(desired, machines)
	wanted := make([]deploy.Machine, 0, len(desired.Instances))
	for _, w := range desired.Instances {
		in := deploy.Machine{
			Name: w.Machine, Addr: w.Addr, Running: running[w.Machine] && w.Desired == model.WantRunning,
			Services: w.Services, Told: fetched, Restarted: w.Generation > 1,
			BootHangs: hangs[w.Machine] && w.Desired == model.WantRunning,
		}
		if m, _ := all[diskOf(w.Machine)].drained(k, fetched); m != nil {
			in.Name, in.Running = m.Spec.Machine, true
		}
		wanted = append(wanted, in)
	}
	a.services.Want(wanted)
	a.mu.Lock()
	news := a.state.told != desired
	a.state.told = desired
	a.mu.Unlock()
	if news {
		a.storeRecords(desired)
		a.linkAppLogs(wanted)
		a.reportDue.Raise()
	}
}

// linkAppLogs gives the logs of replicas and jobs their stable paths.
func (a *Agent) linkAppLogs(machines []deploy.Machine) {
	links, ok := a.o.Driver.(driver.LogLinks)
	if !ok {
		return
	}
	keys := map[string]string{}
	for _, m := range machines {
		for _, s := range m.Services {
			if s.LogPath != "" {
				keys[s.LogPath] = s.AppLog
			}
		}
	}
	if err := links.LinkAppLogs(keys); err != nil {
		a.o.Logger.Warn("a log has no path for log shippers; retrying at the next change", "err", err)
	}
}

// maxCheckOutputs is the maximum length of all output of checks in a report, in bytes of JSON.
const maxCheckOutputs = 256 << 10

// withServices adds the status of services to the reports of their machines, and shortens long output of checks.
func (a *Agent) withServices(reports []model.InstanceReportInput) {
	total, outputs := 0, 0
	for i := range reports {
		reports[i].Services = a.services.Reports(reports[i].Machine)
		for _, s := range reports[i].Services {
			for _, c := range s.Checks {
				total, outputs = total+encoded(c.Output), outputs+1
			}
		}
	}
	if total <= maxCheckOutputs {
		return
	}
	for i := range reports {
		for _, s := range reports[i].Services {
			for k := range s.Checks {
				c := &s.Checks[k]
				for encoded(c.Output) > maxCheckOutputs/outputs && c.Output != "" {
					c.Output = model.Storable(c.Output, len(c.Output)/2)
				}
			}
		}
	}
}
