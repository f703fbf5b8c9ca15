package model

import "time"

// Severity says how much attention an object needs.
type Severity string

// The severities, from best to worst; see schema.graphqls.
const (
	SeverityOK       Severity = "OK"
	SeverityIdle     Severity = "IDLE"
	SeverityBusy     Severity = "BUSY"
	SeverityWarning  Severity = "WARNING"
	SeverityCritical Severity = "CRITICAL"
)

// IsProblem reports whether an operator should act.
func (s Severity) IsProblem() bool { return s == SeverityWarning || s == SeverityCritical }

// Verdict is the status and the health of an object in one word.
type Verdict struct {
	State    string   `json:"state"`
	Severity Severity `json:"severity"`
	Stale    bool     `json:"stale"` // its node is silent, so what is known about it is old
	// Outage says why requests to the hosts of an app fail; otherwise it is empty.
	Outage string `json:"-"`
}

// Why explains the state of an object or of the cluster.
type Why struct {
	Verdict
	Kind     ChangeKind
	ID       string // empty for the cluster
	Name     string
	Well     bool // it runs as it should, on a node without problems
	Summary  string
	Because  []string
	Evidence *Evidence
	Remedies []*Remedy

	// Only the cluster has problems.
	Problems     []*Why // the worst MaxPage
	ProblemCount int
	Notices      []*Why // the first MaxPage
	Code         string // of the problem or notice that it explains in these lists

	LogID   string // the id of the object in the change log
	CauseID string // the same for the object that is to blame
	Until   int64  // the revision of a past state; 0: the present

	// Outputs has what Summary and Because may quote from the output of programs. Alerts leave it out.
	Outputs []string `json:"-"`
}

// Remedy is something that an operator can do about the state of an object.
type Remedy struct {
	Title    string `json:"title"`
	Text     string `json:"text"`
	Command  string `json:"command"`
	Host     string `json:"host"`     // where the command runs, as root; empty: wherever muster is logged in
	Mutation string `json:"mutation"` // a complete GraphQL document
	Affects  string `json:"affects"`  // what the mutation ends or deletes
	Object   string `json:"object"`   // the id of a node, instance, service or app that says more
}

// Requires returns the role that the remedy needs, or nil when it has no mutation.
func (r *Remedy) Requires() *Role {
	if r.Mutation == "" {
		return nil
	}
	return new(Operator)
}

// Summary is one line about a node, an instance, a service or an app.
type Summary struct {
	Verdict
	Kind   ChangeKind
	ID     string
	Name   string
	Reason string

	NodeID     NodeID
	NodeUID    NodeUID
	InstanceID InstanceID
	AppID      AppID
	Image      string
	Address    string
	Audience   string // who reaches Address, if that is a forwarded port
	Release    int
	Ready      int
	Count      int
	// Unchecked reports that a service is OK only because it has no checks. It is false for a replica.
	Unchecked bool

	CPUPercent, CPUCapacity    int
	MemoryMB, MemoryCapacityMB int
}

// Overview is an event of the subscription of that name.
type Overview struct {
	At            time.Time
	Reset         bool
	Cursor        *Cursor // nil while more parts of the first list follow
	Updated       []*Summary
	Removed       []*Summary
	Changes       []*Change
	Gap           bool
	AccessChanged bool
	Why           *Why // nil: unchanged
}
