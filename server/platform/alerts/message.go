package alerts

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/explain"
	"github.com/muster-cloud/muster/server/health/feedname"
)

func newID() string { return strings.ToLower(rand.Text()[:16]) }

func newMessage(v View, kind, key string, o *record, now time.Time) notify.Message {
	return notify.Message{
		Alert:    o.ID,
		Type:     kind,
		Cluster:  state.ShortID(v.Meta().ClusterUID),
		Subject:  explain.SubjectOf(key),
		Labels:   o.Labels,
		Code:     o.Code,
		Severity: o.Severity,
		Summary:  o.Summary,
		Since:    state.Stamp(o.Since),
		At:       now,
	}
}

// summaryOf prefers the sentence of why, unless that is the same for several problems of the subject.
func summaryOf(f *explain.Finding, why *model.Why) string {
	if f.Key != explain.SubjectOf(f.Key) {
		return cmp.Or(f.Summary, why.Summary)
	}
	return why.Summary
}

// affected returns the other subjects whose problems follow from one.
func (r *round) affected(key string) (all []string) {
	for _, effect := range r.effects[key] {
		if f := r.Problems[effect]; !f.Covered || !isNode(effect) {
			all = append(all, explain.SubjectOf(effect))
		}
	}
	return slices.Compact(all)
}

func (r *round) problemMessage(key string, o *record, why *model.Why, effects []string) notify.Message {
	m := newMessage(r.view, notify.Problem, key, o, r.now)
	m.Because = slices.Clone(why.Because)
	if len(effects) > 0 {
		m.Affected = effects[:min(len(effects), model.MaxPage)]
		m.Because = append(m.Because, "it also affects "+base.JoinFirst(effects, ", "))
	}
	for _, effect := range r.effects[key] {
		if f := r.Problems[effect]; f.Code == string(model.ServersAtRisk) {
			m.Because = append(m.Because, f.Explain().Because...)
			break
		}
	}
	if earlier := len(r.recentEnds[key]); o.Flapping && earlier > 0 {
		m.Because = append(m.Because, describeRepetition(earlier+1))
	}
	for _, remedy := range why.Remedies {
		m.Remedies = append(m.Remedies, remedy.Text)
	}
	return withoutOutput(m, why.Outputs)
}

// describeRepetition says how often a problem has occurred within flapWindow. count is at least 2.
func describeRepetition(count int) string {
	ordinals := map[int]string{2: "second", 3: "third", 4: "fourth", 5: "fifth"}
	if ordinal, exists := ordinals[count]; exists {
		return ordinal + " time in ten minutes"
	}
	return fmt.Sprintf("%d times in ten minutes", count)
}

// limitToTold keeps an all-clear from naming a cause that the message about the problem has left out.
func limitToTold(m notify.Message, told notice) notify.Message {
	if told.Subject != "" {
		m.Subject, m.Code, m.Labels, m.Because, m.Removed = told.Subject, "", nil, nil, false
		m.Summary = "this is over: " + told.Summary
	}
	return m
}

func (r *round) allClear(key string, o *record) notify.Message {
	m := newMessage(r.view, notify.Resolved, key, o, r.now)
	m.Severity = model.SeverityOK
	m.Because = []string{"the problem was: " + o.Summary}
	if notice := explain.NoticeOf(r.Findings, key); notice != "" {
		m.Summary = notice
		return m
	}
	kind, name, _ := strings.Cut(key, "/")
	service := r.view.Service(model.ServiceID(name))
	if kind == "service" && service != nil {
		name += " (" + service.Name + ")"
	}
	switch verdict, exists := explain.VerdictOf(r.Findings, key); {
	case key != m.Subject && kind == "node": // its summary has instructions
		node, condition, _ := strings.Cut(name, " ")
		m.Summary = fmt.Sprintf("the condition %s has ended on node %s", strings.Replace(condition, " ", " of ", 1), node)
		m.Because = nil
	case key != m.Subject:
		m.Summary = "this is over: " + o.Summary
		m.Because = nil
	case exists:
		m.Summary = fmt.Sprintf("%s %s is %s", kind, name, verdict.State)
	case kind == "service" && wasRemovedWhileFailing(o, service):
		m.Summary = fmt.Sprintf("service %s was removed while it was still failing", name) +
			describeLastingOutage(r.view, service)
		othersServe := len(service.RegisterWhenStable) > 0 && len(feedname.Unserved(r.view, service)) == 0
		m.Removed = !othersServe
	case kind == "service":
		m.Summary = fmt.Sprintf("service %s was removed", name) + describeLastingOutage(r.view, service)
	case kind == "node", kind == "app", kind == "instance":
		m.Summary = fmt.Sprintf("%s %s is no longer in the cluster", kind, name)
	case kind == "cluster":
		m.Summary = fmt.Sprintf("the condition %s has ended", name)
	default:
		m.Summary = fmt.Sprintf("%s %s is no longer listed as a problem", kind, name)
	}
	return m
}

// wasRemovedWhileFailing reports whether the critical problem of a service, which may be nil, lasted until its removal.
// A service can also recover, and be removed before its all-clear is due.
func wasRemovedWhileFailing(o *record, service *model.Service) bool {
	return service != nil && service.RemovedAt != nil && o.Severity == model.SeverityCritical && !o.Recovered
}

func testMessage(v View, t *target, now time.Time) *notify.Message {
	o := &record{ID: newID(), Severity: model.SeverityOK, Since: now}
	o.Summary = "alerts reach the target " + t.Name
	m := newMessage(v, notify.Test, "target/"+t.Name, o, now)
	m.ID = newID()
	return &m
}

// describeLastingOutage keeps the removal of one failed service, which may be nil, from reading like a recovery.
func describeLastingOutage(v View, removed *model.Service) string {
	if removed == nil || removed.NeverPublished {
		return ""
	}
	if unserved := feedname.Unserved(v, removed); len(unserved) > 0 {
		return ", and nothing serves " + string(unserved[0])
	}
	return ""
}
