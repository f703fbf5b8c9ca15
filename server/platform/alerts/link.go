package alerts

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
)

// link is the state of the deliveries to one recipient of a target.
type link struct {
	id      string // stands for the recipient in stored messages
	label   string // precedes its problems; empty for a target's only recipient
	address notify.Address

	busy      bool
	next      time.Time       // of the next attempt
	delivered string          // the key of a message that the ledger does not know as delivered yet
	rejected  map[string]bool // alerts whose messages let others pass

	deliveredAt  *time.Time
	problem      string
	failingSince time.Time
}

// linksOf returns a link for each present recipient of a target. It needs r.mu.
func (r *Area) linksOf(t *target) (all []*link) {
	recipients, known := notify.Recipients(t.address(r.core.View())), r.links[t.UID]
	for k, to := range recipients {
		sum := sha256.Sum256([]byte(t.UID + to.Name))
		l := &link{id: hex.EncodeToString(sum[:4]), rejected: map[string]bool{}}
		if at := slices.IndexFunc(known, func(other *link) bool { return other.id == l.id }); at >= 0 {
			l = known[at]
		}
		l.address, l.label = to.Address, ""
		if len(recipients) > 1 {
			l.label = fmt.Sprintf("recipient %d of %d: ", k+1, len(recipients))
		}
		all = append(all, l)
	}
	r.links[t.UID] = all
	return all
}

func (l *link) markWorking(now time.Time) {
	l.deliveredAt = &now
	l.problem = ""
	l.failingSince = time.Time{}
}

func (l *link) isUndelivered() bool {
	return !l.failingSince.IsZero() && time.Since(l.failingSince) >= undeliveredAfter
}

// describeProblems returns those of all recipients, or "".
func describeProblems(links []*link) string {
	var texts []string
	for _, l := range links {
		if l.problem != "" {
			texts = append(texts, l.label+l.problem)
		}
	}
	return strings.Join(texts, "; ")
}

// retryNow ends the pauses of a target whose URL was set.
func (r *Area) retryNow(t *target) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.linksOf(t) {
		clear(l.rejected)
		l.next = time.Time{}
		if l.failingSince.IsZero() { // only a test of the former URL has failed
			l.problem = ""
		}
	}
	controller.Wake(r.wake)
}

// Symptoms returns ALERTS_UNDELIVERED for each target with a recipient that has accepted nothing for long.
func (r *Area) Symptoms(v View) (found []state.Symptom) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range allTargets(v) {
		links := r.links[t.UID]
		at := slices.IndexFunc(links, (*link).isUndelivered)
		if at < 0 {
			continue
		}
		found = append(found, state.Symptom{
			Code:     string(model.AlertsUndelivered),
			Kind:     model.KindAlertTarget,
			Name:     t.Name,
			Severity: model.SeverityWarning,
			Since:    r.now().Add(-time.Since(links[at].failingSince)).Truncate(time.Second),
			Summary:  "messages to the target " + t.Name + " are not delivered",
			Because:  []string{t.Name + ": " + describeProblems(links)},
			Remedies: []model.Remedy{{
				Title:   "Test " + t.Name,
				Text:    "repair the receiver, or correct its URL with muster alert add --replace. Then, as an ADMIN: %s",
				Command: "muster alert test " + t.Name,
			}},
		})
	}
	return found
}

// Condition returns ALERTS_UNDELIVERED, or nil if that does not hold.
func (r *Area) Condition(v View) *model.Condition {
	return cmp.Or(state.ConditionsOf(r.Symptoms(v))...)
}

// wasUndelivered reports whether the target has a stored problem, which a former leader may have found.
func wasUndelivered(v View, t *target) bool {
	for _, p := range state.Problems.From(v, "") {
		if p.SubjectID == targets.ID(t.Name) {
			return true
		}
	}
	return false
}
