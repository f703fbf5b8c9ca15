package server

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/internal/quorum"
)

// markerPath is the call by which the leader has a member read a marker in a target of backups.
const markerPath = quorum.Prefix + "marker"

const (
	// targetsEvery is the interval at which shared targets are tested, unless a server starts or a test has failed.
	targetsEvery  = 5 * time.Minute
	markerTimeout = 20 * time.Second
)

type markerRequest struct {
	Flag, Name string
	Directory  string // set through the API in place of the flag; empty for none
}

// backupTargets returns the places of backups that are set, by flag.
func (o Options) backupTargets() map[string]string {
	places := map[string]string{"backup-to": o.Backup.To, "volume-backup-to": o.VolumeBackupTo}
	maps.DeleteFunc(places, func(_, place string) bool { return place == "" })
	return places
}

// storedDirectory returns the directory that was set through the API in place of a flag, or "". The URL of a bucket
// names the same place on every server.
func (t *leaderTerm) storedDirectory(flag string) string {
	if to := t.backups.Destination.Describe(); flag == "volume-backup-to" && !to.ByFlag && filepath.IsAbs(to.Place) {
		return to.Place
	}
	return ""
}

// sharedTargets returns the places that all servers must share, by flag.
func (t *leaderTerm) sharedTargets() map[string]string {
	places := t.options.backupTargets()
	if dir := t.storedDirectory("volume-backup-to"); dir != "" {
		places["volume-backup-to"] = dir
	}
	return places
}

// serveMarker answers with the reason why this server cannot read a marker, or with an empty text.
func (s *Server) serveMarker(w http.ResponseWriter, r *http.Request) {
	var request markerRequest
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		writeError(w, model.Errorf(model.Invalid, "read the request: %w", err))
		return
	}
	if !s.readingMarker.TryLock() { // each read of a mount that hangs would cost a thread
		writeResult(w, "an earlier read has not ended", nil)
		return
	}
	defer s.readingMarker.Unlock()
	reason := ""
	place := cmp.Or(request.Directory, s.options.backupTargets()[request.Flag])
	if place != "" { // otherwise the settings are reported to differ
		if err := backup.ReadMarker(r.Context(), place, request.Name); model.CodeOf(err) == model.NotFound {
			reason = "it does not see a file that the leader has written there"
		} else if err != nil {
			reason = err.Error()
		}
	}
	writeResult(w, reason, nil)
}

// watchTargets tests that all servers share the targets of backups, until ctx ends.
func (t *leaderTerm) watchTargets(ctx context.Context) error {
	if !t.awaitGroup(ctx) {
		return nil
	}
	var tested map[quorum.Peer]string
	var testedPlaces map[string]string
	var due time.Time
	markers := map[string]string{} // by flag
	for delay.Sleep(ctx, membersEvery) {
		running := t.group.Load().Runs()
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
			t.members.leadership.Load().SetProblems(problems)
			// The leader's own problem is that it cannot use the place at all.
			isSelf := func(name string) bool { return name == t.group.Load().Self().ID.Name() }
			t.members.unshared.Store(new(slices.DeleteFunc(slices.Collect(maps.Keys(problems)), isSelf)))
			tested = running
			testedPlaces = places
			due = time.Now().Add(targetsEvery)
			if len(problems) > 0 {
				due = time.Now().Add(t.filesEvery() / 3)
			}
		}
	}
	return nil
}

// testTargets has the others read a marker in each target, and returns the problems by the name of the server.
func (t *leaderTerm) testTargets(
	ctx context.Context, others []quorum.Peer, markers map[string]string,
) map[string][]string {
	if len(others) == 0 || t.drill { // a drill writes no marker
		return nil
	}
	problems := map[string][]string{}
	for _, flag := range slices.Sorted(maps.Keys(t.sharedTargets())) {
		if err := t.ensureMarker(ctx, flag, markers); err != nil {
			self := t.group.Load().Self().ID.Name()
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
func (t *leaderTerm) ensureMarker(ctx context.Context, flag string, markers map[string]string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	place := t.sharedTargets()[flag]
	if markers[flag] != "" {
		if err := backup.ReadMarker(ctx, place, markers[flag]); model.CodeOf(err) != model.NotFound {
			return err
		}
	}
	markers[flag], err = backup.WriteMarker(ctx, place, t.cluster)
	return err
}

// askForMarker returns why a member cannot read a marker, or "".
func (t *leaderTerm) askForMarker(ctx context.Context, p quorum.Peer, request markerRequest) (reason string) {
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	if err := t.group.Load().Call(ctx, p, markerPath, request, &reason); err != nil {
		return err.Error()
	}
	return reason
}
