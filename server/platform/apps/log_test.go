package apps_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/applog"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// connectLogs connects an agent that answers from a store. Without a store, all its replicas are unrecorded.
func connectLogs(f *fixture.Cluster, n *model.Node, store *applog.Store) (disconnect func()) {
	connected, disconnect := context.WithCancel(f.T.Context())
	go func() {
		_ = f.AgentCalls.AgentRequests(connected, n.UID, n.Incarnation, func(r *model.AgentRequest) error {
			answer := model.AgentAnswerInput{UID: n.UID, Incarnation: n.Incarnation, ID: r.ID}
			if store == nil {
				answer.AppLog = &model.AppLogAnswerInput{Next: max(r.AppLog.From, 0), Unrecorded: r.AppLog.Processes}
			} else {
				answer.AppLog, _ = store.Read(*r.AppLog)
			}
			_, err := f.AgentCalls.AnswerAgentRequest(fixture.Ctx, answer)
			return err
		})
	}()
	synctest.Wait()
	return disconnect
}

func writeLog(f *fixture.Cluster, store *applog.Store, text string) {
	source := applog.Source{Key: f.Seen(fixture.Ctx).App("web").LogKey(), Release: 1, Replica: "web-1", Service: "svc-1"}
	fmt.Fprintln(store.NewWriter(source, model.Stdout), text)
	time.Sleep(time.Millisecond)
}

// readAppLog returns the texts of web's log, and all its pieces.
func readAppLog(f *fixture.Cluster, in model.AppLogsInput) (texts, notes []string, pieces []*model.AppLogPiece) {
	in.ID = "web"
	err := f.AgentCalls.AppLogs(f.T.Context(), in, func(p *model.AppLogPiece) error {
		for _, l := range p.Lines {
			texts = append(texts, l.Text)
		}
		notes = append(notes, p.Notes...)
		pieces = append(pieces, p)
		return nil
	})
	if err != nil {
		f.T.Error(err)
	}
	return texts, notes, pieces
}

func TestAppLogs_MergesNodesAndResumes(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(1)) // the other node has only the lines of a former replica
		stores := []*applog.Store{{Dir: t.TempDir()}, {Dir: t.TempDir()}}
		var all []string
		for i := range 60 {
			all = append(all, fmt.Sprintf("%-5000d", i))
			writeLog(f, stores[i%3%2], all[i])
		}
		for i, n := range f.Machines {
			connectLogs(f, n, stores[i])
		}
		for tail, want := range map[*int][]string{nil: all, new(0): nil, new(25): all[35:], new(99): all} {
			got, notes, pieces := readAppLog(f, model.AppLogsInput{Tail: tail})
			fixture.Equal(t, "lines", want, got)
			fixture.Equal(t, "notes", nil, notes)
			for _, p := range pieces {
				want = want[len(p.Lines):]
				got, _, _ = readAppLog(f, model.AppLogsInput{Tail: tail, After: p.Place})
				fixture.Equal(t, "lines after "+p.Place, strings.Join(want, ""), strings.Join(got, ""))
			}
		}
		fixture.WantCode(t, f.AgentCalls.AppLogs(fixture.Ctx, model.AppLogsInput{ID: "web", After: "1-4"}, nil), model.Invalid)
		fixture.WantCode(t, f.AgentCalls.AppLogs(fixture.Ctx, model.AppLogsInput{ID: "web", Filter: model.LogFilter{Release: 2}}, nil), model.NotFound)
	})
}

func TestAppLogs_FollowsAcrossAnAbsentNode(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{4096, 4096, 4096}, func(t *testing.T, f *fixture.Cluster) {
		f.Runs(fixture.WebApp(3))
		first, second := &applog.Store{Dir: t.TempDir()}, &applog.Store{Dir: t.TempDir()}
		disconnect := connectLogs(f, f.Machines[0], first)
		connectLogs(f, f.Machines[2], nil)
		writeLog(f, first, "a")
		const absent = "the lines on node %s are missing: its agent is not connected"
		texts, notes, pieces := readAppLog(f, model.AppLogsInput{})
		fixture.Equal(t, "lines", []string{"a"}, texts)
		fixture.Equal(t, "notes", []string{fmt.Sprintf(absent, "n2")}, notes)
		fixture.Equal(t, "unrecorded replicas", 1, len(pieces[0].Unrecorded))

		done := make(chan struct{})
		go func() {
			defer close(done)
			filter := model.LogFilter{Until: new(time.Now().Add(15 * time.Second))}
			texts, notes, _ = readAppLog(f, model.AppLogsInput{Follow: true, Filter: filter})
		}()
		for _, step := range []func(){
			func() { writeLog(f, second, "b"); connectLogs(f, f.Machines[1], second) },
			disconnect,
			func() { writeLog(f, first, "c"); connectLogs(f, f.Machines[0], first) },
		} {
			f.Advance(3 * time.Second)
			step()
		}
		<-done
		fixture.Equal(t, "lines", []string{"a", "b", "c"}, texts)
		fixture.Equal(t, "notes", []string{
			fmt.Sprintf(absent, "n2"), "node n2 answers again", fmt.Sprintf(absent, "n1"), "node n1 answers again",
		}, notes)
	})
}
