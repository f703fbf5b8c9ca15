package rehearsals

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/updates/comparison"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
)

const (
	// countTime limits one count of all tables of a server.
	countTime = 3 * time.Minute
	// loginTime is the time in which a database server of the old version has to admit its client.
	loginTime = 20 * time.Second
)

// countRows counts in each app that has volumes and runs a database server, except the known ones. A server that cannot
// be counted is nil.
func (t *trial) countRows(ctx context.Context, known ...string) (map[string]comparison.Server, error) {
	servers, v := map[string]comparison.Server{}, t.core.View()
	if t.deps.RunCommand == nil {
		t.judge.Omit("the rows of databases")
		return servers, nil
	}
	for a := range releasesOf(v, t.Copy) {
		if len(dataMounts(v, a)) == 0 || slices.Contains(known, a.Name) {
			continue
		}
		server, isFound, err := t.awaitCount(ctx, a.Name, loginTime, false)
		if err != nil {
			return nil, err
		}
		if isFound {
			servers[a.Name] = server
		}
	}
	return servers, nil
}

// learnRows counts the old version again, and notes the tables that change by themselves.
func (t *trial) learnRows(ctx context.Context, first map[string]comparison.Server) error {
	second, err := t.countRows(ctx)
	if err != nil {
		return err
	}
	t.base.Servers = map[string]comparison.Server{}
	for _, app := range slices.Sorted(maps.Keys(second)) {
		if first[app] == nil && second[app] != nil { // it has started late
			first[app] = second[app]
			if !delay.Sleep(ctx, watchTime) {
				return ctx.Err()
			}
			if second[app], _, err = t.countOnce(ctx, app); err != nil {
				return err
			}
		}
		t.base.Servers[app] = comparison.LearnRows(first[app], second[app])
		if second[app] == nil {
			t.omitRowsOf(app)
		}
	}
	return nil
}

func (t *trial) omitRowsOf(app string) {
	t.judge.Omit("the rows of " + app + " (its client is missing or was refused, or it has too much to count)")
}

// compareRows counts the servers that the update adds, and those that the old version had.
func (t *trial) compareRows(ctx context.Context) error {
	if len(t.base.Servers) == 0 {
		return nil
	}
	after, err := t.countRows(ctx, slices.Collect(maps.Keys(t.base.Servers))...)
	if err != nil {
		return err
	}
	for _, app := range slices.Sorted(maps.Keys(after)) {
		if after[app] == nil {
			t.omitRowsOf(app)
		}
	}
	for app, before := range t.base.Servers {
		if len(before) == 0 || t.runningReplica(app) == nil {
			continue
		}
		server, _, err := t.awaitCount(ctx, app, t.patienceFor(app, 0), true)
		if err != nil {
			return err
		}
		after[app] = server
	}
	t.judge.CompareRows(t.base.Servers, after)
	return nil
}

// awaitCount repeats a count that fails, because a server without a health check is ready before it admits clients.
func (t *trial) awaitCount(
	ctx context.Context, app string, limit time.Duration, isExpected bool,
) (server comparison.Server, isFound bool, err error) {
	for deadline := t.now().Add(limit); ; {
		server, isFound, err = t.countOnce(ctx, app)
		isOver := server != nil || !isFound && !isExpected
		if err != nil || isOver || t.now().After(deadline) {
			return server, isFound, err
		}
		if !delay.Sleep(ctx, frontPause) {
			return nil, false, ctx.Err()
		}
	}
}

func (t *trial) countOnce(ctx context.Context, app string) (server comparison.Server, isFound bool, err error) {
	s := t.runningReplica(app)
	if s == nil {
		return nil, false, nil
	}
	timed, cancel := context.WithTimeout(agentcalls.AsProbe(ctx), countTime)
	defer cancel()
	_, output, err := t.deps.RunCommand(timed, s.ID, comparison.CountCommand())
	isLate := timed.Err() != nil && ctx.Err() == nil
	if err != nil && !isLate && !isRefusal(err) {
		return nil, false, err
	}
	if model.CodeOf(err) == model.Limit {
		return nil, false, err
	}
	server, isFound = comparison.ParseCount(output)
	return server, isFound, nil
}
