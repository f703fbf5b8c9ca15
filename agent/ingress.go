package agent

import (
	"cmp"
	"context"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/muster-cloud/muster/agent/internal/ingress"
	"github.com/muster-cloud/muster/agent/internal/loop"
	"github.com/muster-cloud/muster/internal/routing"
	"github.com/muster-cloud/muster/model"
)

// ingressReportInterval is the time between two reports that have only requests to tell.
const ingressReportInterval = 5 * time.Second

// IngressOptions configure how a node answers for the hosts of apps. The zero value works.
type IngressOptions struct {
	Address        string         // IP address to listen on; default all
	HTTPPort       int            // default 80
	HTTPSPort      int            // default 443
	TrustedProxies []netip.Prefix // may name the client, by header or PROXY protocol; default none
	AnyPorts       bool           // other ports are chosen if these are in use at the agent's start
	EndsWithAgent  bool           // default: it continues
}

// ingressHost is a Driver that can run the ingress.
type ingressHost interface{ IngressHost() ingress.Host }

// routeSource is a Registry that has hosts.
type routeSource interface {
	URL() string
	FollowRoutes(ctx context.Context, uid model.NodeUID, incarnation int64, each func([]byte) error) error
	ReportIngress(ctx context.Context, input model.ReportIngressInput) error
}

// ingressState is the agent's part of the ingress.
type ingressState struct {
	client               *ingress.Client
	source               routeSource
	settings             ingress.Settings
	followDue, reportDue loop.Signal

	mu       sync.Mutex
	status   ingress.Status
	requests map[model.AppID]*model.RequestCountInput // not yet in a report
}

// prepareIngress sets Agent.ingress if the node takes part. Otherwise it stops the ingress of an earlier agent.
func (a *Agent) prepareIngress() {
	host, ok := a.o.Driver.(ingressHost)
	if !ok {
		return
	}
	client := ingress.NewClient(host.IngressHost(), a.o.Logger)
	source, ok := a.o.Registry.(routeSource)
	o := a.o.Ingress
	if !ok || o == nil {
		client.Stop()
		return
	}
	settings := ingress.Settings{
		Address:        o.Address,
		HTTPPort:       cmp.Or(o.HTTPPort, 80),
		HTTPSPort:      cmp.Or(o.HTTPSPort, 443),
		TrustedProxies: o.TrustedProxies,
	}
	settings.Directory, _ = filepath.Abs(a.directory.journal.Path) // the agent sends the directory too
	if o.AnyPorts {
		settings = client.ChoosePorts(settings)
	}
	is, _ := a.identity()
	client.LoadRoutes(string(is.UID))
	a.directory.consumers = append(a.directory.consumers, client)
	a.ingress = &ingressState{
		client:    client,
		source:    source,
		settings:  settings,
		followDue: loop.NewSignal(),
		reportDue: loop.NewSignal(),
		requests:  map[model.AppID]*model.RequestCountInput{},
	}
}

// runIngress keeps the ingress up to date until ctx ends.
func (a *Agent) runIngress(ctx context.Context) error {
	s := a.ingress
	if s == nil {
		return nil
	}
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { a.followStream(ctx, "routes", s.followDue, s.receiveRoutes) })
	group.Go(func() { a.reportIngress(ctx) })
	s.client.Run(ctx, a.ingressSettings, a.observeIngress)
	// A node that has left the cluster must not keep its private keys.
	if a.o.Ingress.EndsWithAgent || model.CodeOf(context.Cause(ctx)) == model.Forbidden {
		s.client.Stop()
	}
	return nil
}

func (s *ingressState) receiveRoutes(ctx context.Context, is identity) error {
	return s.source.FollowRoutes(ctx, is.UID, is.Incarnation, func(text []byte) error {
		u, err := routing.Decode(text)
		if err == nil {
			s.client.ApplyRoutes(u)
		}
		return err
	})
}

// ingressSettings adds what changes while the agent runs.
func (a *Agent) ingressSettings() ingress.Settings {
	is, _ := a.identity()
	settings := a.ingress.settings
	settings.Node = string(is.UID)
	settings.Server = a.ingress.source.URL()
	if a.o.Credentials.Secure() {
		for _, root := range a.o.Credentials.Trust().Roots {
			settings.ServerRoots = append(settings.ServerRoots, root.Raw...)
		}
	}
	return settings
}

func (a *Agent) observeIngress(now ingress.Status) {
	a.setConditions("ingress", now.Conditions)
	s := a.ingress
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.status
	s.status = now
	if now.Problem != "" && now.Problem != before.Problem {
		a.o.Logger.Warn("this node does not answer for hosts", "node", a.o.ID, "reason", now.Problem)
	}
	if now.HasHosts && now.Problem == "" && before.Problem != "" {
		a.o.Logger.Info("this node answers for hosts again", "node", a.o.ID)
	}
	if now.Table != before.Table || now.Problem != before.Problem ||
		!slices.Equal(now.Unreachable, before.Unreachable) || !slices.Equal(now.Outages, before.Outages) {
		s.reportDue.Raise()
	}
	if now.HasHosts != before.HasHosts {
		a.storeDue.Raise()
	}
	for _, more := range now.Requests {
		sum := s.requests[more.App]
		if sum == nil {
			s.requests[more.App] = &more
			continue
		}
		addCounts(sum.Statuses, more.Statuses)
		addCounts(sum.Latencies, more.Latencies)
		sum.Seconds += more.Seconds
	}
}

// hasHosts reports whether the node answers for hosts. It then needs its routes to other nodes after a boot.
func (a *Agent) hasHosts() bool {
	if a.ingress == nil {
		return false
	}
	a.ingress.mu.Lock()
	defer a.ingress.mu.Unlock()
	return a.ingress.status.HasHosts
}

func addCounts(sum, more []int64) {
	for i := range min(len(sum), len(more)) {
		sum[i] += more[i]
	}
}

// reportIngress reports changes at once and requests at intervals, until ctx ends. After a failure it repeats the
// requests under the same sequence number, so that they count once.
func (a *Agent) reportIngress(ctx context.Context) {
	s := a.ingress
	var report model.ReportIngressInput
	for failed := false; ; {
		changed := false
		select {
		case <-ctx.Done():
			return
		case <-s.reportDue:
			changed = true
		case <-time.After(ingressReportInterval): // not aligned, or the reports of many nodes would arrive together
		}
		s.fillReport(&report)
		if !changed && !failed && len(report.Requests) == 0 {
			continue
		}
		is, _ := a.identity()
		report.UID, report.Incarnation = is.UID, is.Incarnation
		failed = !a.isRegistered() || s.sendReport(ctx, report) != nil // heartbeats log the cause
		if !failed {
			report.Requests = nil
		}
	}
}

func (s *ingressState) sendReport(ctx context.Context, report model.ReportIngressInput) error {
	err := s.source.ReportIngress(ctx, report)
	if model.CodeOf(err) == model.Invalid && len(report.Outages) > 0 { // an older server lacks the field
		report.Outages = nil
		return s.source.ReportIngress(ctx, report)
	}
	return err
}

func (s *ingressState) fillReport(report *model.ReportIngressInput) {
	s.mu.Lock()
	defer s.mu.Unlock()
	report.Problem = s.status.Problem
	report.Unreachable = s.status.Unreachable
	report.Outages = s.status.Outages
	if s.status.Table != nil {
		report.Applied = s.status.Table.Revision
	}
	if len(report.Requests) == 0 {
		report.Sequence++
		for _, counts := range s.requests {
			report.Requests = append(report.Requests, *counts)
		}
		clear(s.requests)
	}
}
