package proxy

import (
	"errors"
	"fmt"

	"github.com/muster-cloud/muster/agent/internal/outage"
)

// admissionTime limits the time in which a request is admitted again. The wait for a replica ends earlier, so this
// limit is only for a table that changes faster than a login service answers.
const admissionTime = holdTime + authTimeout

// errWaited ends the attempt to send a request whose admission may be outdated. The request then begins again, with its
// route and all guards.
//
// A request waits for a replica, for the check of its password, for a login service, and for a replica that fails. The
// route can get a restriction meanwhile, and then a replica that relies on it, as in an undo to a version that had a
// password. So a request goes only to a backend that it has found without waiting, while the table that has admitted
// it was still the present one.
var errWaited = fmt.Errorf("the request has to be admitted again: %w", outage.ErrPostponed)

// beginAdmission takes the present table, and forgets what an earlier admission has found. The cookies of a renewed
// session stay, and so do the counts of rate limits and of failed attempts.
func (x *exchange) beginAdmission() {
	x.table = x.proxy.table.Load()
	x.route, x.backend = nil, nil
	x.user, x.identity = "", nil
	x.visit = outage.Visit{}
	x.failure = nil
}

// hasWaited reports whether the last admission has ended without an answer, because the request has waited.
func (x *exchange) hasWaited() bool { return errors.Is(x.failure, errWaited) }

// isTableOutdated reports whether the table has changed since the admission of the request began.
func (x *exchange) isTableOutdated() bool { return x.table != x.proxy.table.Load() }
