package registry_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/model"
)

// alerted is a farm of three nodes with the target hook. Its clock is simulated, and its receivers are real.
type alerted struct {
	*shop
	hook, other, mail *inbox.Inbox
	read              int
}

func withAlerts(t *testing.T, test func(*testing.T, *alerted)) {
	a := &alerted{hook: inbox.HTTP(t), other: inbox.HTTP(t), mail: inbox.SMTP(t)}
	inShop(t, []int{4096, 4096, 4096}, func(t *testing.T, s *shop) {
		a.shop = s
		a.addTarget(model.AddAlertTargetInput{Name: "hook", URL: a.hook.URL})
		test(t, a)
	})
}

func (a *alerted) addTarget(in model.AddAlertTargetInput) {
	a.t.Helper()
	_, err := a.Alerts().AddTarget(ctx, in)
	wantCode(a.t, err, "")
}

// wait is pass with fewer reports.
func (a *alerted) wait(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); synctest.Wait() {
		a.reportAll()
		time.Sleep(min(d/4, 10*time.Second))
	}
}

// startApps runs the apps a0, a1 and so on, whose commands are their names.
func (a *alerted) startApps(n int, change func(int, *model.DeployAppInput)) {
	for k := range n {
		in := model.DeployAppInput{Name: fmt.Sprint("a", k)}
		in.Command = []string{in.Name}
		if change != nil {
			change(k, &in)
		}
		_, err := a.DeployApp(ctx, in)
		wantCode(a.t, err, "")
	}
	a.wait(40 * time.Second)
}

func (a *alerted) reopen(s setup) {
	a.stop()
	s.dir = a.dir
	a.world = open(a.t, s)
	for _, n := range a.nodes {
		if !a.silent[n.UID] && a.View().NodeByUID(n.UID).Live() {
			a.returns(a.t, n)
		}
	}
}

func (a *alerted) decode(items []inbox.Item) []notify.Message {
	all := make([]notify.Message, len(items))
	for k, item := range items {
		wantCode(a.t, json.Unmarshal([]byte(item.Body), &all[k]), "")
	}
	return all
}

// gets waits, and compares the new messages of hook with texts such as "problem app/a0", in any order.
func (a *alerted) gets(within time.Duration, want ...string) []notify.Message {
	a.t.Helper()
	a.wait(within)
	all := a.decode(a.hook.Accepted()[a.read:])
	a.read += len(all)
	var got []string
	for _, m := range all {
		got = append(got, m.Type+" "+m.Subject)
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		a.t.Fatalf("the messages are %q, want %q:\n%+v", got, want, all)
	}
	return all
}
