package registry_test

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mattn/go-sqlite3"

	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
	"github.com/muster-cloud/muster/registry/store"
)

func TestAlerts_AReceiverThatIsAwayLosesNone(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.addTarget(model.AddAlertTargetInput{Name: "mail", URL: a.mail.URL})
		a.hook.Refuse(func(inbox.Item) int { return http.StatusBadGateway })
		a.mail.Refuse(func(inbox.Item) int { return 451 })
		a.startApps(1, nil)
		a.acts["a0"] = "crash"
		a.gets(time.Minute)
		var log bytes.Buffer
		a.reopen(setup{opened: func(r *registry.Registry) { r.Logger = slog.New(slog.NewTextHandler(&log, nil)) }})
		clear(a.acts)
		a.gets(10 * time.Minute)
		listed := a.Alerts().List(ctx)
		same(t, "the waiting messages", 2, listed.Targets[0].Waiting)
		a.hook.Refuse(nil)
		a.mail.Refuse(nil)
		got := a.gets(40*time.Second, "problem app/a0", "resolved app/a0")
		for _, repeated := range a.decode(a.hook.Refused()) {
			same(t, "a repeat", got[0], repeated)
		}
		mailID := func(item inbox.Item) string { return strings.Fields(strings.Split(item.Body, "Message-ID:")[1])[0] }
		same(t, "the mails", 2, len(a.mail.Accepted()))
		same(t, "the id of a repeated mail", mailID(a.mail.Refused()[0]), mailID(a.mail.Accepted()[0]))

		changes, err := a.store.ChangesAfter(ctx, 0, 1000)
		wantCode(t, err, "")
		a.stop()
		for _, visible := range []any{listed, changes, log.String()} {
			text, _ := json.Marshal(visible)
			if !bytes.Contains(text, []byte("hook")) || bytes.Contains(text, []byte(inbox.Token)) {
				t.Errorf("it lacks the name of the target, or has its token: %s", text)
			}
		}
	})
}

func TestAlerts_ARejectedMessageBlocksNoOther(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(_ *testing.T, a *alerted) {
		a.hook.Refuse(func(item inbox.Item) int {
			if strings.Contains(item.Body, "app/a0") {
				return http.StatusBadRequest
			}
			return 0
		})
		a.startApps(2, nil)
		a.acts["a0"] = "crash"
		a.acts["a1"] = "crash"
		a.gets(time.Minute, "problem app/a1")
		a.hook.Refuse(nil)
		a.gets(time.Minute, "problem app/a0")
	})
}

func TestAlerts_HeartbeatsAndTheirFailure(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.addTarget(model.AddAlertTargetInput{Name: "monitor", URL: a.other.URL, HeartbeatEvery: new(time.Minute)})
		before := a.View().Head()
		a.gets(150 * time.Second)
		same(t, "the heartbeats", 3, len(a.other.Accepted()))
		same(t, "the revision", before, a.View().Head())
		a.other.Refuse(func(inbox.Item) int { return http.StatusFound })
		got := a.gets(17*time.Minute, "problem cluster/ALERTS_UNDELIVERED")
		if !strings.HasPrefix(got[0].Because[0], "monitor: it redirects") {
			t.Error(got[0].Because)
		}
		_, _, err := a.Alerts().RemoveTarget(ctx, "monitor")
		wantCode(t, err, "")
		a.gets(time.Minute, "resolved cluster/ALERTS_UNDELIVERED")
	})
}

// fullDisk is a store whose disk is full while full is set.
type fullDisk struct {
	registry.Store
	full *atomic.Bool
}

func (s fullDisk) CheckDisk(context.Context) (model.Disk, error) {
	d := model.Disk{Free: 1 << 40, Size: 1 << 40}
	if s.full.Load() {
		d.Failure = "the disk is full"
	}
	return d, nil
}

func TestAlerts_TheFailureOfTheDatabaseIsSent(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(_ *testing.T, a *alerted) {
		var full atomic.Bool
		a.reopen(setup{
			wrap: func(s registry.Store) registry.Store { return fullDisk{s, &full} },
			fault: func(p store.Point) error {
				if p == store.BeforeWrite && full.Load() {
					return sqlite3.Error{Code: sqlite3.ErrFull}
				}
				return nil
			},
		})
		for _, n := range a.nodes { // whose reports would be refused
			_, _, err := a.RemoveNode(ctx, string(n.ID))
			wantCode(a.t, err, "")
		}
		full.Store(true)
		a.gets(time.Minute, "problem cluster/DISK_FAILED")
		full.Store(false)
		a.gets(time.Minute, "resolved cluster/DISK_FAILED")
	})
}

func TestAlerts_WithoutTargetsNothingIsStored(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.hook.Refuse(func(inbox.Item) int { return http.StatusBadGateway })
		a.startApps(1, nil)
		a.acts["a0"] = "crash"
		a.gets(time.Minute)
		discarded, _, err := a.Alerts().RemoveTarget(ctx, "hook")
		wantCode(t, err, "")
		same(t, "the discarded messages", 1, discarded)
		a.hook.Refuse(nil)
		a.gets(time.Minute)
		for o := range a.View().Objects() {
			if strings.HasPrefix(o.ID, "alert") {
				t.Errorf("%s is stored", o.ID)
			}
		}
		a.addTarget(model.AddAlertTargetInput{Name: "hook", URL: a.hook.URL})
		a.gets(40*time.Second, "problem app/a0")
	})
}
