package routing

import "time"

// MaxOutages limits the outages in the report of one node.
const MaxOutages = 1000

// Outage is a host whose requests keep failing on one node.
type Outage struct {
	Host string `json:"host"` // NAME[/PATH]
	App  string `json:"app"`  // that of the route, or of its forward authentication
	Fault
	Onset
}

// Onset says how a fault has begun. It stays the same while the fault does.
type Onset struct {
	Since  time.Time `json:"since,omitzero"`   // when the first failed request began; zero: unknown
	Status int       `json:"status,omitempty"` // the server error of the front page, for Errors; 0: it has given none
}

// Fault says how the requests of a route fail. The zero value means that they don't.
type Fault struct {
	Cause   Cause  `json:"cause"`
	Replica string `json:"replica,omitempty"` // one that fails
	Partial bool   `json:"partial,omitempty"` // other replicas, or the front page, still answer
	Paths   int    `json:"paths,omitempty"`   // that fail while most requests succeed; 0 for any other fault
}

// Cause is the kind of a fault.
type Cause string

// The causes that probes find. The front page of a route is the page at its own path.
const (
	NoReplica    Cause = "no-replica"
	NoConnection Cause = "no-connection"
	Frozen       Cause = "frozen"   // a replica accepts connections, and answers nothing
	Slow         Cause = "slow"     // the front page used to be answered, and now hangs
	Errors       Cause = "errors"   // the front page gets a server error, or an answer that is not HTTP
	Stalled      Cause = "stalled"  // the body of the front page used to arrive, and now stops half-way
	Rejected     Cause = "rejected" // the front page used to work, and now gets 400 or 421, as visitors do
	Loop         Cause = "loop"     // the front page used to work, and now redirects in a loop, also for visitors
)

// The causes that the requests of visitors show, at addresses that used to work. Their faults are partial, so that a
// server that does not know them only warns.
const (
	BrokenPages  Cause = "pages"        // they get server errors
	HangingPages Cause = "pages-hang"   // they get no header
	StalledPages Cause = "pages-stall"  // their bodies stop half-way
	DeniedPages  Cause = "pages-denied" // they all get 403 or 404
	Maintenance  Cause = "maintenance"  // they or the probes get the status 503 with Retry-After
	Unconfirmed  Cause = "unconfirmed"  // a fault has ended for lack of requests, and was not seen to recover
)
