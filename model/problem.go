package model

import (
	"encoding/json"
	"time"
)

// KindProblem is the kind of the changes in which a problem begins, ends or gets another severity.
const KindProblem ChangeKind = "PROBLEM"

// The statuses that changes of problems have, beside the severities WARNING and CRITICAL.
const (
	ProblemNotice   = "NOTICE"
	ProblemResolved = "RESOLVED"
)

// Problem is one fault of one subject. Its texts are from its beginning, or from its last change of severity.
type Problem struct {
	ID        string     `json:"id"` // a problem that returns gets another
	Code      string     `json:"code"`
	Kind      ChangeKind `json:"kind"`      // of the subject
	SubjectID string     `json:"subjectId"` // as in the change log
	Subject   string     `json:"subject"`   // its name for people
	Project   string     `json:"project"`   // empty unless the subject belongs to one
	Severity  Severity   `json:"severity"`
	// Notice marks a missing precaution, or something that may be intended. It sends no alert.
	Notice   bool       `json:"notice"`
	Since    time.Time  `json:"since"`
	EndedAt  *time.Time `json:"endedAt"`
	CauseID  *string    `json:"causeId"` // of the problem from which it follows
	Summary  string     `json:"summary"`
	Because  []string   `json:"because"`
	Remedies []*Remedy  `json:"remedies"`
}

// Status returns WARNING, CRITICAL, ProblemNotice or ProblemResolved.
func (p *Problem) Status() string {
	switch {
	case p.EndedAt != nil:
		return ProblemResolved
	case p.Notice:
		return ProblemNotice
	}
	return string(p.Severity)
}

// Problem returns the problem that has changed, or nil for a change of anything else.
func (c *Change) Problem() *Problem {
	var p *Problem
	if c.Stored == nil || c.Stored.Kind != KindProblem || json.Unmarshal([]byte(c.Stored.Body), &p) != nil {
		return nil
	}
	return p
}
