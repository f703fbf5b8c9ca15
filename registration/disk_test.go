package registration_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// limitFileSize imitates a full disk: until lift is called, each write fails that makes a file larger than maxBytes.
func limitFileSize(t testing.TB, maxBytes uint64) (lift func()) {
	t.Helper()
	var before syscall.Rlimit
	noError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &before))
	noError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: maxBytes, Max: before.Max}))
	return func() { noError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &before)) }
}

// After one failed write, the store of NATS silently refuses all messages until it is opened again. The feed reports
// the full disk, and publishes its entries by itself once the disk has space.
func TestFeed_HealsAfterAFullDisk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const kilobyte = 1024
		var stateChanges []registration.State
		feed := startFeed(t, registration.FeedOptions{
			OnState: func(state registration.State) { stateChanges = append(stateChanges, state) },
		})
		first := entryWithTTL("first", time.Hour)
		feed.Replace(bySubject(first))
		waitUntilWritten(t, feed.Keeper)

		// A limit on the size of files imitates a full disk. 100 entries of 2 KB don't fit.
		freeTheDisk := limitFileSize(t, 64*kilobyte)
		defer freeTheDisk()
		desired := bySubject(first)
		for i := range 100 {
			large := entryWithTTL(fmt.Sprint("s", i), time.Hour)
			large.Annotations = model.Map{"text": strings.Repeat("x", 2000)}
			desired[registration.Subject(large)] = large
		}
		feed.Replace(desired)
		time.Sleep(5 * time.Minute)
		if state := feed.State(); state.Up || !strings.Contains(state.Reason, "free disk space") {
			t.Errorf("state = %+v, want down for lack of disk space", state)
		}
		if feed.Counts().Pending == 0 {
			t.Fatal("no entry is pending, although the disk is full")
		}

		freeTheDisk()
		time.Sleep(time.Minute)

		waitUntilWritten(t, feed.Keeper)
		wantEqual(t, "up", feed.State().Up, true)
		wantStreamAsDesired(t, feed)
		const maxStateChanges = 6 // the state must not flap with each attempt
		if len(stateChanges) > maxStateChanges {
			t.Errorf("the state changed over %d times: %+v", maxStateChanges, stateChanges)
		}
	})
}
