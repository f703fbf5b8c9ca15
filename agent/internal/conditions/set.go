// Package conditions collects the problems of a node that the parts of its agent have found, for the heartbeats to
// report.
package conditions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// Set has the conditions of a node. Its methods are safe for concurrent use.
type Set struct {
	urgent func()

	mu     sync.Mutex
	byPart map[string][]model.NodeConditionInput
	ends   map[string]time.Time // by part; see ReplaceFor
}

// NewSet returns an empty set. It calls urgent, which must not block, when the node stops or begins to run programs.
func NewSet(urgent func()) *Set {
	return &Set{urgent: urgent, byPart: map[string][]model.NodeConditionInput{}, ends: map[string]time.Time{}}
}

// Poll calls find until ctx ends, with a pause after each call, and replaces the conditions of a part of the
// agent.
func (s *Set) Poll(
	ctx context.Context, part string, pause func() time.Duration, find func(context.Context) []model.NodeConditionInput,
) {
	for {
		found := find(ctx)
		if ctx.Err() == nil {
			s.Replace(part, found)
		}
		if !delay.Sleep(ctx, delay.Aligned(pause())) {
			return
		}
	}
}

// Replace replaces the problems of the node that one part of the agent, such as "network", has found; none: all
// of them are solved. The next heartbeat reports them. See model.NodeCondition for the effect.
func (s *Set) Replace(part string, found []model.NodeConditionInput) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.ends, part)
	s.replaceLocked(part, found)
}

// ReplaceFor is Replace for problems that end by themselves after some time.
func (s *Set) ReplaceFor(part string, lifetime time.Duration, found []model.NodeConditionInput) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ends[part] = time.Now().Add(lifetime)
	s.replaceLocked(part, found)
}

func (s *Set) replaceLocked(part string, found []model.NodeConditionInput) {
	if slices.ContainsFunc(found, runsNothing) != slices.ContainsFunc(s.byPart[part], runsNothing) {
		s.urgent()
	}
	s.byPart[part] = found
}

// runsNothing reports whether a condition says that the node starts no programs at all.
func runsNothing(condition model.NodeConditionInput) bool {
	return slices.Contains([]string{model.CannotLaunch, model.LaunchesFailing, model.Simulated}, condition.Code)
}

// All returns the problems that all parts have found, sorted by code and object, at most
// model.MaxNodeConditions; nil: there are none.
func (s *Set) All() *[]model.NodeConditionInput {
	s.mu.Lock()
	defer s.mu.Unlock()
	for part, end := range s.ends {
		if !time.Now().Before(end) {
			delete(s.byPart, part)
			delete(s.ends, part)
		}
	}
	all := slices.Concat(slices.Collect(maps.Values(s.byPart))...)
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(left, right model.NodeConditionInput) int {
		return cmp.Or(strings.Compare(left.Code, right.Code), strings.Compare(left.Object, right.Object))
	})
	all = all[:min(len(all), model.MaxNodeConditions)]
	return &all
}
