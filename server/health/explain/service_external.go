package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/muster-cloud/muster/internal/text/naming"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/feedname"
)

// judgeExternal judges an external service or a lost lease. s may be nil.
func (e Explainer) judgeExternal(s *model.Service) (found []*Finding, unsettled bool) {
	if s != nil && feedname.IsLostLease(e.View, s) {
		return []*Finding{e.lostLeaseFinding(s)}, true
	}
	if s == nil || s.Gone() || s.External == nil {
		return nil, false
	}
	v := e.ServiceVerdict(s)
	hasOnlyWarning := v.State == degraded && state.ServiceRecordVerdict(s).Severity == model.SeverityOK
	if v.Severity.IsProblem() && !hasOnlyWarning && !state.IsInMaintenance(s) { // those are problems by themselves
		return append([]*Finding{e.serviceFinding(s, nil, v.Severity)}, e.checkWarnings(s)...), true
	}
	awaitsEntries := len(s.RegisterWhenStable) > 0 && !e.View.HasEntries(s.ID)
	return append(e.maintenanceFindings(s, nil), e.checkWarnings(s)...), awaitsEntries
}

// externalFinding returns the part of a finding that other services get from their instance.
func externalFinding(s *model.Service, severity model.Severity) *Finding {
	return &Finding{
		Project:  cmp.Or(s.External.Project, model.DefaultProject),
		Node:     s.External.NodeUID,
		Severity: severity,
		trace: func(t Tracer, f *Finding) {
			if state.IsInDoubt(s) {
				t.SetCause(f, ConditionSubject(problemcode.ServerCutOff))
				f.Covered = f.Cause != ""
			}
		},
	}
}

func (w Answer) explainExternal(s *model.Service) {
	status := string(s.Health)
	if s.Gone() {
		status = string(s.Status)
	} else if s.Health == model.HealthOK && w.State == degraded { // a check has a warning
		status = degraded
	}
	w.Summary = fmt.Sprintf("service %s (%s) is %s at %s%s",
		s.ID, s.Name, status, naming.Endpoint(s.Address(), s.Port), remark(w.Verdict))
	if s.Gone() {
		w.AddReason("%s", s.StatusReason)
		return
	}
	w.runs(s)
	w.explainPassedChecks(s)
	if state.IsInDoubt(s) {
		w.AddReason("most checked addresses do not answer, so the server may be cut off")
	}
	if feedname.MayStillServe(s) && w.View.HasEntries(s.ID) {
		w.AddReason("its entries stay as STALE while no other service of its name works")
	}
}

// external adds an external service.
func (s *surveyor) external(service *model.Service) {
	summary := &model.Summary{
		Verdict: s.ServiceVerdict(service),
		Kind:    model.KindService,
		ID:      string(service.ID),
		Name:    service.Name,
		Address: naming.Endpoint(service.Address(), service.Port),
	}
	summary.Unchecked = isOKWithoutChecks(service, summary.Severity)
	if n := s.View.NodeByUID(service.External.NodeUID); n != nil && n.Live() {
		summary.NodeID, summary.NodeUID = n.ID, n.UID
	}
	summary.Reason = s.RateService(service, summary.Verdict).Reason
	s.Summaries = append(s.Summaries, summary)
}

// WorstService explains the worst of the services that a name matches. It returns nil if there is none.
func (e Explainer) WorstService(named []*model.Service) *model.Why {
	if len(named) == 0 {
		return nil
	}
	group := &Group{}
	for _, service := range named {
		e.addMember(group, service)
	}
	why := e.Service(cmp.Or(group.worst, named[0]))
	if len(named) > 1 {
		selection := "with " + named[0].Name + "@ADDRESS"
		if slices.ContainsFunc(named, func(service *model.Service) bool { return service.External == nil }) {
			selection = "by its id"
		}
		Draft{why}.AddReason("%d services are named %s, with problems in %d: select one %s",
			len(named), named[0].Name, group.Counts.Critical+group.Counts.Warning, selection)
	}
	return why
}
