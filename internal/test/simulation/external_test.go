package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/net/directory"
	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
)

// Of the hosts that random requests name, only the first accepts connections.
const workingHost, refusingHost, silentHost = "198.51.100.1", "198.51.100.2", "198.51.100.3"

func (o *operator) anExternalHost() string {
	o.c.externalHosts.Set(outside.Refuses, refusingHost)
	o.c.externalHosts.Set(outside.Silent, silentHost)
	return pick(o.random, []string{workingHost, workingHost, refusingHost, silentHost})
}

func (o *operator) registerExternal(ctx context.Context) {
	o.requests++
	in := model.RegisterServiceInput{
		Name:        fmt.Sprintf("%s-%d", o.name, o.requests),
		Address:     o.anExternalHost(),
		Port:        80,
		Checks:      []model.Check{{Name: "up", Kind: pick(o.random, []model.CheckKind{model.TCPCheck, model.TCPCheck, model.TTLCheck})}},
		RemoveAfter: pick(o.random, []time.Duration{0, 20 * time.Second}),
		IfMissing:   true,
		Labels:      model.Map{"team": "red"},
	}
	if o.random.chance(0.5) { // it may have been removed, and returns without its label
		in.Name, in.Labels = "shared", nil
	}
	out, ok := retry(ctx, o, "register", nil, func(ctx context.Context, l *serverRun) (*model.Service, int64, error) {
		return l.RegisterService(ctx, in)
	})
	if ok {
		o.c.note("%s: registered %s at %s", o.name, out.object.ID, in.Address)
		o.c.changeLog.recordAnswer("register", string(out.object.ID), out.object.Revision, out.object)
	}
}

func (o *operator) moveExternal(ctx context.Context) {
	address := o.anExternalHost()
	o.service(ctx, "update service", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
		return l.UpdateService(ctx, model.UpdateServiceInput{ID: id, Address: &address})
	})
}

func (o *operator) setMaintenance(ctx context.Context) {
	in := pick(o.random, []model.SetMaintenanceInput{{}, {Duration: new(20 * time.Second)}, {End: true}})
	o.service(ctx, "set maintenance", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
		request := in
		request.ServiceID = id
		result, err := l.SetMaintenance(ctx, request)
		if err != nil {
			return nil, 0, err
		}
		return result.Services[0], result.Revision, nil
	})
}

// verifyExternal compares a settled external service with its host. Nothing reports its TTL checks.
func (c *cluster) verifyExternal(s *model.Service) {
	works := s.Address() == workingHost && s.Checks[0].Connects()
	switch {
	case s.Gone():
	case s.Health == model.HealthUnknown, works != isHealthy(s):
		c.fault("%s at %s is %s: %s", s.ID, s.Address(), s.Health, s.HealthReason)
	case !works && s.RemoveAfter > 0 && s.Maintenance == nil:
		c.fault("%s fails, and was not removed", s.ID)
	}
}

// useExternal takes an external service through a maintenance, a wrong answer, a failure and the end of its lease.
func (w *world) useExternal(*project, string) {
	if w.demand == nil {
		return
	}
	name, address := fmt.Sprint("outside", w.requests), "198.51.100.9"
	is := func(wanted string) goal {
		return func() error {
			got := "removed"
			for s := range w.view().ServicesNamed(name) {
				if !s.Gone() {
					got = fmt.Sprint(s.Health, ", published: ", w.view().HasEntries(s.ID))
				}
			}
			entries, isNamed := w.server().sentDirectory().FeedEntries(directory.FeedName(model.DefaultProject, name))
			if isNamed == (got == "removed") || (len(entries) > 0) != strings.HasSuffix(got, "true") {
				return fmt.Errorf("it is %s, but nodes have the name: %t, with %v", got, isNamed, entries)
			}
			return want(got == wanted, "want %s, got %s", wanted, got)
		}
	}
	w.externalHosts.Set(outside.Accepts, address)
	checks := []fields{{"name": "up", "kind": model.TCPCheck}}
	w.demandEffect("registerService", fields{"name": name, "address": address, "port": 80, "checks": checks}, is("HEALTHY, published: true"))
	w.demandEffect("setMaintenance", fields{"serviceId": name}, is("HEALTHY, published: false"))
	w.demandEffect("setMaintenance", fields{"serviceId": name, "end": true}, is("HEALTHY, published: true"))
	replacement := fields{"name": name, "address": address, "port": 80, "checks": checks, "replace": true}
	replacement["registerWhenStable"] = []fields{{"cluster": model.DefaultProject, "protocol": "other"}}
	var id model.ServiceID
	w.demandEffect("registerService", replacement, func() error {
		for entry := range w.view().EntriesNamed(name) {
			id = model.ServiceID(entry.Owners[0])
			return want(entry.Protocol == "other", "its protocol is still %s", entry.Protocol)
		}
		return errors.New("it has no entry")
	})
	w.externalHosts.Answer(address, "HTTP/1.0 202 Accepted\r\n\r\n"+`{"state":"up"}`)
	expecting := func(state string) fields {
		check := fields{"name": "up", "kind": model.HTTPCheck, "statuses": []string{"200-204"}, "json": fields{"state": state}}
		return fields{"id": name, "checks": []fields{check}}
	}
	w.demandEffect("updateService", expecting("ready"), is("UNHEALTHY, published: false"))
	w.demandEffect("updateService", expecting("up"), is("HEALTHY, published: true"))
	w.externalHosts.Set(outside.Refuses, address)
	w.demandEffect("updateService", fields{"id": name, "removeAfter": "5s"}, is("removed"))
	w.demandEffect("removeService", fields{"id": string(id)}, func() error {
		isItsOutage := func(problem *model.Problem) bool { return problem.Subject == name }
		return want(!slices.ContainsFunc(w.server().Insight.Problems(w.ctx, 0), isItsOutage), "its outage continues")
	})
	w.useFleet(name + "-fleet")
	w.restartLease(name + "-worker")
}

// restartLease removes a lease that is in maintenance, and registers it again.
func (w *world) restartLease(name string) {
	const address = "198.51.100.12"
	w.externalHosts.Set(outside.Accepts, address)
	checks := []fields{{"name": "up", "kind": model.TCPCheck}}
	lease := fields{"name": name, "address": address, "port": 80, "checks": checks, "removeAfter": "1h"}
	var id model.ServiceID
	isHealthyAndUnpublished := func() error {
		for s := range w.view().ServicesNamed(name) {
			if !s.Gone() && isHealthy(s) {
				id = s.ID
				return w.resolves(name, 0)()
			}
		}
		return errors.New("no lease is healthy")
	}
	w.demandEffect("registerService", lease, w.resolves(name, 1))
	w.demandEffect("setMaintenance", fields{"serviceId": name}, isHealthyAndUnpublished)
	w.demandEffect("removeService", fields{"id": string(id)}, w.resolves(name, 0))
	w.demandEffect("registerService", lease, isHealthyAndUnpublished)
	w.demandEffect("setMaintenance", fields{"serviceId": name, "end": true}, w.resolves(name, 1))
	w.demandEffect("removeService", fields{"id": string(id)}, w.resolves(name, 0))
}

// resolves wants the directory of the nodes to have some entries for a name.
func (w *world) resolves(name string, wanted int) goal {
	return func() error {
		entries, _ := w.server().sentDirectory().FeedEntries(directory.FeedName(model.DefaultProject, name))
		return want(len(entries) == wanted, "nodes have %v, want %d entries", entries, wanted)
	}
}

// useFleet labels two external services, takes them out of the feed by selectors, and removes them together.
func (w *world) useFleet(name string) {
	const first, second = "198.51.100.10", "198.51.100.11"
	nodesResolve := func(wanted int) goal { return w.resolves(name, wanted) }
	all, canary := fields{"fleet": name}, fields{"fleet": name, "canary": "yes"}
	w.demandEffect("registerService", fields{"name": name, "address": first, "port": 80, "labels": all}, nodesResolve(1))
	w.demandEffect("registerService", fields{"name": name, "address": second, "port": 80}, nodesResolve(2))
	w.demandEffect("updateService", fields{"id": name + "@" + second, "setLabels": canary}, nodesResolve(2))
	w.demandEffect("setMaintenance", fields{"selector": canary}, nodesResolve(1))
	w.demandEffect("setMaintenance", fields{"selector": canary, "end": true}, nodesResolve(2))
	w.demandEffect("setMaintenance", fields{"selector": canary}, nodesResolve(1))
	for service := range w.server().View().ServicesNamed(name) {
		if service.Maintenance != nil {
			w.demandEffect("endMaintenance", fields{"id": string(service.Maintenance.ID)}, nodesResolve(2))
		}
	}
	removal := fields{"selector": all, "acknowledge": []string{model.WarnFeedNameEmptied}}
	w.demandEffect("removeServices", removal, nodesResolve(0))
}

// sentDirectory returns the directory that a node would get now.
func (l *serverRun) sentDirectory() *directory.Directory {
	sent := &directory.Directory{}
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	l.Traffic.Follow(ctx, func(update *directory.Update) {
		sent.Apply(update)
		cancel()
	})
	return sent
}
