package sharedtargets

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/ha"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

const (
	// targetsEvery is the interval at which shared targets are tested, unless a server starts or a test has failed.
	targetsEvery  = 5 * time.Minute
	markerTimeout = 20 * time.Second
)

// volumesFlag is the flag whose destination can also be set through the API.
const volumesFlag = "volume-backup-to"

// Tester runs on the leader. All fields are required.
type Tester struct {
	Membership *ha.Membership
	Cluster    string            // its uid
	IsDrill    bool              // a drill writes no marker
	Places     map[string]string // the destinations in the flags, by flag
	RetryAfter time.Duration     // the pause after a test that has found problems
	// VolumeDirectory returns the directory that was set through the API in place of --volume-backup-to, or "".
	VolumeDirectory func() string
	// Report receives the problems that a test has found, by the name of the server.
	Report func(problems map[string][]string)
}

// storedDirectory returns the directory that was set through the API in place of a flag, or "".
func (t *Tester) storedDirectory(flag string) string {
	if flag == volumesFlag {
		return t.VolumeDirectory()
	}
	return ""
}

// sharedTargets returns the places that all servers must share, by flag.
func (t *Tester) sharedTargets() map[string]string {
	places := map[string]string{}
	maps.Copy(places, t.Places)
	if dir := t.VolumeDirectory(); dir != "" {
		places[volumesFlag] = dir
	}
	return places
}

// Run tests that all servers share the targets of backups, until ctx ends.
func (t *Tester) Run(ctx context.Context) error {
	if !t.Membership.Await(ctx) {
		return nil
	}
	var tested map[quorum.Peer]string
	var testedPlaces map[string]string
	var due time.Time
	markers := map[string]string{} // by flag
	for delay.Sleep(ctx, ha.LookEvery) {
		running := t.Membership.Group().Runs()
		places := t.sharedTargets()
		if len(places)+len(testedPlaces) == 0 ||
			maps.Equal(running, tested) && maps.Equal(places, testedPlaces) && time.Now().Before(due) {
			continue
		}
		// A mount that hangs cannot be interrupted, and must not keep the term from ending.
		result := make(chan map[string][]string, 1)
		go func() { result <- t.testTargets(ctx, slices.Collect(maps.Keys(running)), markers) }()
		select {
		case <-ctx.Done():
		case problems := <-result:
			t.Report(problems)
			tested = running
			testedPlaces = places
			due = time.Now().Add(targetsEvery)
			if len(problems) > 0 {
				due = time.Now().Add(t.RetryAfter)
			}
		}
	}
	return nil
}

// testTargets has the others read a marker in each target, and returns the problems by the name of the server.
func (t *Tester) testTargets(
	ctx context.Context, others []quorum.Peer, markers map[string]string,
) map[string][]string {
	if len(others) == 0 || t.IsDrill {
		return nil
	}
	problems := map[string][]string{}
	for _, flag := range slices.Sorted(maps.Keys(t.sharedTargets())) {
		if err := t.ensureMarker(ctx, flag, markers); err != nil {
			self := t.Membership.Group().Self().ID.Name()
			problems[self] = append(problems[self], fmt.Sprintf("it cannot use its --%s: %v", flag, err))
			continue
		}
		request := markerRequest{flag, markers[flag], t.storedDirectory(flag)}
		for _, p := range others {
			if reason := t.askForMarker(ctx, p, request); reason != "" {
				problems[p.ID.Name()] = append(problems[p.ID.Name()], fmt.Sprintf(
					"it does not share the leader's --%s (%s), so it would lack the backups after a take-over: "+
						"give all servers one bucket, or one network file system", flag, reason))
			}
		}
	}
	return problems
}

// ensureMarker writes a marker to a target, unless the last one is still there.
func (t *Tester) ensureMarker(ctx context.Context, flag string, markers map[string]string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	place := t.sharedTargets()[flag]
	if markers[flag] != "" {
		if err := backup.ReadMarker(ctx, place, markers[flag]); model.CodeOf(err) != model.NotFound {
			return err
		}
	}
	markers[flag], err = backup.WriteMarker(ctx, place, t.Cluster)
	return err
}

// askForMarker returns why a member cannot read a marker, or "".
func (t *Tester) askForMarker(ctx context.Context, p quorum.Peer, request markerRequest) (reason string) {
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	if err := t.Membership.Group().Call(ctx, p, Path, request, &reason); err != nil {
		return err.Error()
	}
	return reason
}
