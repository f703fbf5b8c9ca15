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

	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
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

func TestAlerts_ARefusedRecipientHoldsBackNoOther(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.addTarget(model.AddAlertTargetInput{Name: "mail", URL: a.mail.URL + ",bob@example.test"})
		a.mail.Refuse(func(item inbox.Item) int { return when(strings.Contains(item.Body, "bob@"), 550) })
		a.startApps(1, nil)
		a.acts["a0"] = "crash"
		a.wait(time.Minute)
		a.reopen(setup{})
		clear(a.acts)
		a.wait(2 * time.Minute)
		same(t, "the mails to the other", 2, len(a.mail.Accepted()))
		a.mentions(a.Alerts().List(ctx).Targets[1].Problem, "recipient 2 of 2")
		a.mail.Refuse(nil)
		a.wait(time.Minute)
		same(t, "all mails, and those that wait", []int{4, 0},
			[]int{len(a.mail.Accepted()), a.Alerts().List(ctx).Targets[1].Waiting})
	})
}

func TestAlerts_RetryAfterIsObeyed(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(t *testing.T, a *alerted) {
		a.hook.Refuse(func(inbox.Item) int { return http.StatusTooManyRequests })
		a.startApps(2, nil)
		a.acts["a0"], a.acts["a1"] = "crash", "crash"
		a.gets(inbox.RetryAfter)
		same(t, "the attempts", 1, len(a.hook.Refused()))
		a.hook.Refuse(nil)
		a.gets(time.Minute, "problem app/a0", "problem app/a1")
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
