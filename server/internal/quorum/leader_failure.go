package quorum

import "fmt"

// SetFailure tells the other members why this leader stores no changes, or with nil that it does. Unlike a problem of
// its disk, that is no reason to hand over, because the other members may be the cause.
func (r *Leadership) SetFailure(err error) { r.failure.Store(&err) }

func (r *Leadership) describeFailure() string {
	if err := r.failure.Load(); err != nil && *err != nil {
		return (*err).Error()
	}
	return ""
}

// LeaderFailure returns what the leader has passed to SetFailure, as of its last answer to this member.
func (g *Group) LeaderFailure() error {
	leader, _ := g.Leader()
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.reports[leader.ID]; r != nil && r.status.Failure != "" {
		return fmt.Errorf("the leader %s is not ready: %s", leader.ID.Name(), r.status.Failure)
	}
	return nil
}
