package order

import (
	"maps"
	"net/url"
	"slices"
	"time"
)

// Trial has the answers that a change of a working route waits for, by rule 9. The package sends no request: its caller
// asks for the due trials, and reports their results.
type Trial struct {
	// OfLogin delays the new forward authentication, and OfTarget delays the switch. The login is tried first.
	OfLogin  bool `json:"ofLogin,omitempty"`
	OfTarget bool `json:"ofTarget,omitempty"`
	// Failure says what the last request has found, and FailsSince when the first one failed. Both are set only after the
	// old route was seen to work.
	Failure    string    `json:"failure,omitempty"`
	FailsSince time.Time `json:"failsSince,omitzero"`
}

// IsOpen reports whether an answer is missing.
func (t Trial) IsOpen() bool { return t.OfLogin || t.OfTarget }

// HasFailed reports whether the change was given up, because its trial has not passed in time.
func (c Change) HasFailed() bool { return c.IsAbandoned && c.Trial.IsOpen() }

// IsRetargeted reports whether a route that serves is to lead to another service, port or protocol, or is to ask
// another login service.
func IsRetargeted(old, wanted Route) bool {
	isServed := old.Target() != "" && wanted.Target() != "" && !old.IsForeign && !old.IsCopy && !wanted.IsCopy
	return isServed && (hasOtherTarget(old, wanted) || hasOtherLogin(old, wanted))
}

func hasOtherTarget(old, wanted Route) bool {
	return old.AppID != wanted.AppID || old.Port != wanted.Port || old.Protocol != wanted.Protocol
}

// hasOtherLogin is false for a first forward authentication, which must not wait because it keeps strangers out.
func hasOtherLogin(old, wanted Route) bool {
	return old.ForwardAuth != "" && wanted.ForwardAuth != "" && originOf(old.ForwardAuth) != originOf(wanted.ForwardAuth)
}

func originOf(login string) string {
	at, err := url.Parse(login)
	if err != nil {
		return login
	}
	return at.Scheme + "://" + at.Host
}

// planTrial applies rule 9 to an address.
func (p *planner) planTrial(address string) Trial {
	old, wanted := p.Routes[address], p.wanted[address]
	from := p.Services[old.AppID]
	if !IsRetargeted(old, wanted) || !from.Runs || !from.IsAskable {
		return Trial{}
	}
	isTriedByRollout := old.AppID != wanted.AppID && p.changes(wanted.AppID)
	return Trial{OfLogin: hasOtherLogin(old, wanted), OfTarget: hasOtherTarget(old, wanted) && !isTriedByRollout}
}

// DueTrials returns the addresses whose next step waits for nothing but an answer, sorted.
func (p Plan) DueTrials(progress Progress) (addresses []string) {
	for address, c := range p.Changes {
		var isDue bool
		switch {
		case c.IsAbandoned:
		case c.Trial.OfLogin:
			isDue = c.isLoginProven(progress)
		case c.Trial.OfTarget:
			isDue = !c.AwaitsLogin && c.Switch.isMet(progress)
		}
		if isDue {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return addresses
}

// PassTrial returns the plan in which an address no longer waits for the answer that was due.
func (p Plan) PassTrial(address string) Plan {
	c := p.Changes[address]
	c.Trial = Trial{OfTarget: c.Trial.OfLogin && c.Trial.OfTarget}
	return p.with(address, c)
}

// FailTrial returns the plan with a failed request of a trial. It gives the change up if the requests have failed for
// the time of the deadline.
func (p Plan) FailTrial(address, failure string, now time.Time, deadline time.Duration) Plan {
	c := p.Changes[address]
	if c.Trial.Failure == "" {
		c.Trial.FailsSince = now
	}
	c.Trial.Failure = failure
	c.IsAbandoned = now.Sub(c.Trial.FailsSince) >= deadline
	return p.with(address, c)
}

func (p Plan) with(address string, c Change) Plan {
	p.Changes = maps.Clone(p.Changes)
	p.Changes[address] = c
	return p
}
