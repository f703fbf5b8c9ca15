package registration_test

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// followerCall is a call that a Mirror has made to its Follower.
type followerCall struct {
	Method  string              // Put, Gone, Synced or Lost
	Service string              // of Put and Gone
	Reason  registration.Reason // of Gone
}

// recordingFollower is a Follower that keeps the present entries, and records the calls that it gets.
type recordingFollower struct {
	mu       sync.Mutex
	present  map[string]registration.Message // by subject
	calls    []followerCall                  // since takeCalls
	syncs    int
	lastLoss string
	called   chan struct{} // closed at the next call
}

func newRecordingFollower() *recordingFollower {
	return &recordingFollower{present: map[string]registration.Message{}, called: make(chan struct{})}
}

// startMirror runs a Mirror of a stream until the test ends, and returns it with its Follower.
func startMirror(t testing.TB, stream *registration.Stream) (*registration.Mirror, *recordingFollower) {
	t.Helper()
	follower := newRecordingFollower()
	mirror := registration.NewMirror(stream, follower, registration.MirrorOptions{Logger: discardLogger()})
	runInBackground(t, mirror.Run)
	return mirror, follower
}

// startSyncedMirror starts a Mirror of a stream that holds some entries, and waits until it has reported exactly those.
// The calls that are recorded afterwards are therefore changes.
func startSyncedMirror(t testing.TB, stream *registration.Stream, stored ...*model.Registration) (
	*registration.Mirror, *recordingFollower,
) {
	t.Helper()
	mirror, follower := startMirror(t, stream)
	follower.waitUntilSynced(t)
	var want []followerCall
	for _, entry := range stored {
		want = append(want, followerCall{Method: "Put", Service: entry.Service})
	}
	wantEqual(t, "calls of the first reading", follower.takeCalls(), append(want, followerCall{Method: "Synced"}))
	return mirror, follower
}

func (f *recordingFollower) record(call followerCall) {
	f.calls = append(f.calls, call)
	close(f.called)
	f.called = make(chan struct{})
}

func (f *recordingFollower) Put(message registration.Message) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.present[message.Subject] = message
	f.record(followerCall{Method: "Put", Service: message.Entry.Service})
}

func (f *recordingFollower) Gone(departure registration.Departure) {
	f.mu.Lock()
	defer f.mu.Unlock()
	service := "an entry that was never put: " + departure.Subject
	if message, ok := f.present[departure.Subject]; ok {
		service = message.Entry.Service
	}
	delete(f.present, departure.Subject)
	f.record(followerCall{Method: "Gone", Service: service, Reason: departure.Reason})
}

func (f *recordingFollower) Synced() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.syncs++
	f.record(followerCall{Method: "Synced"})
}

func (f *recordingFollower) Lost(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lastLoss = err.Error()
	f.record(followerCall{Method: "Lost"})
}

// messages returns the messages of the present entries, by subject.
func (f *recordingFollower) messages() map[string]registration.Message {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.present)
}

// messageOf returns the present message on the subject of an entry, or the zero value.
func (f *recordingFollower) messageOf(entry *model.Registration) registration.Message {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.present[registration.Subject(entry)]
}

func (f *recordingFollower) entryCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.present)
}

func (f *recordingFollower) syncCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.syncs
}

func (f *recordingFollower) callCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.calls)
}

// lastLossReason returns the error of the last call of Lost.
func (f *recordingFollower) lastLossReason() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lastLoss
}

// takeCalls returns the recorded calls, and forgets them.
func (f *recordingFollower) takeCalls() []followerCall {
	f.mu.Lock()
	defer f.mu.Unlock()
	calls := f.calls
	f.calls = nil
	return calls
}

// wantNewCalls compares the calls since the last comparison.
func (f *recordingFollower) wantNewCalls(t testing.TB, want ...followerCall) {
	t.Helper()
	wantEqual(t, "calls of the follower", f.takeCalls(), want)
}

// wantNewCallsIgnoringLost is for a Mirror that may have lost its stream any number of times.
func (f *recordingFollower) wantNewCallsIgnoringLost(t testing.TB, want ...followerCall) {
	t.Helper()
	calls := slices.DeleteFunc(f.takeCalls(), func(call followerCall) bool { return call.Method == "Lost" })
	wantEqual(t, "calls of the follower", calls, want)
}

// wantNewCallsIgnoringRepeats counts successive equal calls as one.
func (f *recordingFollower) wantNewCallsIgnoringRepeats(t testing.TB, want ...followerCall) {
	t.Helper()
	wantEqual(t, "calls of the follower", slices.Compact(f.takeCalls()), want)
}

// waitUntil checks a condition after each call, for up to 30 seconds.
func (f *recordingFollower) waitUntil(t testing.TB, what string, isTrue func() bool) {
	t.Helper()
	deadline := time.After(30 * time.Second)
	for {
		f.mu.Lock()
		called := f.called
		f.mu.Unlock()
		if isTrue() {
			return
		}
		select {
		case <-called:
		case <-deadline:
			t.Fatalf("timed out waiting until %s; the follower's calls: %v", what, f.takeCalls())
		}
	}
}

func (f *recordingFollower) waitUntilSynced(t testing.TB) {
	t.Helper()
	f.waitUntil(t, "the mirror is in sync", func() bool { return f.syncCount() > 0 })
}

// waitForExactly waits until the follower has the subjects of some entries, and no others.
func (f *recordingFollower) waitForExactly(t testing.TB, entries ...*model.Registration) {
	t.Helper()
	want := sortedSubjects(bySubject(entries...))
	f.waitUntil(t, "the follower has exactly the expected entries", func() bool {
		return slices.Equal(sortedSubjects(f.messages()), want)
	})
}

func (f *recordingFollower) waitUntilEmpty(t testing.TB) {
	t.Helper()
	f.waitUntil(t, "the follower has no entry", func() bool { return f.entryCount() == 0 })
}
