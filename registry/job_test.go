package registry_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

// tidyJob returns a job of shop/web. The simulated clock begins at midnight.
func tidyJob(times string) model.JobInput {
	settings := model.JobSettings{Name: "tidy", App: "shop/web", Command: []string{"tidy"}, Schedule: times}
	return model.JobInput{JobSettings: settings}
}

func withJob(t *testing.T, in model.JobInput, test func(*testing.T, *shop)) {
	inShop(t, []int{4096, 4096, 4096}, func(t *testing.T, s *shop) {
		s.up(shopFile("web"))
		s.starts = nil
		s.setJob(in)
		test(t, s)
	})
}

func (s *shop) must(_ any, _ int64, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) setJob(in model.JobInput) {
	s.t.Helper()
	s.must(s.Jobs().Create(ctx, in, true))
}

func (s *shop) runJob() {
	s.t.Helper()
	s.must(s.Jobs().Start(ctx, "tidy", ""))
	s.pass(4 * time.Second)
}

func (s *shop) jobRuns() []*model.JobRun {
	return s.Jobs().RunsOf(ctx, &model.Job{JobSettings: model.JobSettings{Project: "shop", Name: "tidy"}})
}

// ran checks the statuses of the runs, oldest first, and that one of their reasons has a text.
func (s *shop) ran(want, reason string) {
	s.t.Helper()
	var statuses, reasons []string
	for _, run := range slices.Backward(s.jobRuns()) {
		statuses = append(statuses, string(run.Status))
		reasons = append(reasons, run.StatusReason)
	}
	if strings.Join(statuses, " ") != want || !strings.Contains(fmt.Sprint(reasons), reason) {
		s.t.Fatalf("the runs are %s: %q; want %s: %s", statuses, reasons, want, reason)
	}
}

func (s *shop) attempt() *model.Service { return s.View().Service(s.jobRuns()[0].ServiceID) }

func (s *shop) hasProblems(want ...string) {
	s.t.Helper()
	s.pass(2 * time.Second)
	var got []string
	for _, p := range s.WhyCluster(ctx).Problems {
		if !strings.Contains(p.Summary, "could not receive heartbeats") { // follows each step of the clock
			got = append(got, p.Summary)
		}
	}
	same(s.t, "the problems", want, got)
}

func (s *shop) stepClock(d time.Duration) {
	s.ahead.Add(int64(d))
	s.pass(4 * time.Second)
}

func TestJob_RunsLikeItsApp(t *testing.T) {
	t.Parallel()
	in := tidyJob("@daily")
	in.Env, in.MemLimitMB = model.Map{"OWN": "private"}, 300
	withJob(t, in, func(t *testing.T, s *shop) {
		s.up(shopFile("web @data"))
		s.stepClock(24 * time.Hour)
		run, replica := s.attempt(), s.ReplicasOf(s.Seen(ctx).App("shop/web"))[0]
		i := s.Instance(run.InstanceID)
		same(t, "the variables", model.Map{"KEY": "hunter2", "OWN": "private", "MUSTER_JOB_TIME": "2000-01-02T00:00:00Z"}, run.Env)
		same(t, "the instance", "shop/web data 300", fmt.Sprint(i.AppPath, " ", i.Volumes[0].Name, " ", i.MemLimitMB))
		same(t, "the node", s.nodeOf(replica).ID, s.nodeOf(run).ID)
		for o := range s.View().Objects() {
			same(t, "a value in "+o.ID, false, strings.Contains(o.Body, "private"))
		}
		s.up(shopFile("web=next @data"))
		s.ran("RUNNING", "")
		s.acts["tidy"] = "exit 0"
		s.hasProblems()
		s.must(s.StopApp(ctx, "shop/web"))
		s.stepClock(24 * time.Hour)
		delete(s.acts, "tidy")
		s.runJob()
		s.ran("SUCCEEDED SKIPPED RUNNING", "its app is stopped")
		s.must(s.RemoveApp(ctx, "shop/web"))
		s.hasProblems()
		s.ran("", "")
		s.running("")
	})
}

func TestJob_RetriesAndTimeLimit(t *testing.T) {
	t.Parallel()
	in := tidyJob("")
	in.Retries, in.TimeLimit = 1, 20*time.Second
	withJob(t, in, func(t *testing.T, s *shop) {
		s.runJob()
		s.stepClock(time.Hour)
		s.ran("RUNNING", "")
		s.pass(16 * time.Second)
		s.ran("WAITING", "time limit of 20s")
		s.hasProblems()
		s.acts["tidy"] = "fail"
		s.pass(12 * time.Second)
		s.ran("FAILED", "status 3")
		s.started("tidy tidy")
		s.hasProblems("the job shop/tidy has failed after 2 attempts")
		s.acts["tidy"] = "exit 0"
		s.runJob()
		s.hasProblems()
	})
}

func TestJob_Overlap(t *testing.T) {
	t.Parallel()
	in := tidyJob("* * * * *")
	withJob(t, in, func(t *testing.T, s *shop) {
		for range 3 {
			s.stepClock(time.Minute)
		}
		s.ran("RUNNING MISSED WAITING", "run 1 has not ended")
		_, _, err := s.Jobs().Start(ctx, "tidy", "")
		wantCode(t, err, model.Conflict)
		in.Overlap = true
		s.setJob(in)
		s.must(s.Jobs().Start(ctx, "tidy", "once"))
		s.must(s.Jobs().Start(ctx, "tidy", "once"))
		s.pass(3 * time.Second)
		s.started("tidy tidy tidy")
		s.must(s.Jobs().Cancel(ctx, "tidy"))
		s.ran("CANCELLED MISSED CANCELLED CANCELLED", "")
	})
}

func TestJob_ClockSteps(t *testing.T) {
	t.Parallel()
	withJob(t, tidyJob("@daily"), func(t *testing.T, s *shop) {
		s.acts["tidy"] = "exit 0"
		s.stepClock(72 * time.Hour)
		s.ran("MISSED SUCCEEDED", "")
		s.hasProblems("the job shop/tidy has missed 2 runs, and has succeeded since")
		s.stepClock(-30 * time.Minute)
		s.stepClock(45 * time.Minute)
		s.hasProblems()
		s.stepClock(26 * time.Hour)
		s.ran("MISSED SUCCEEDED MISSED", "did not start within 1h")
		s.started("tidy")
		s.stepClock(-98 * time.Hour)
		s.hasProblems("the job shop/tidy pauses, because the server's clock was set back")
		s.runJob()
		for range 52 {
			s.stepClock(24 * time.Hour)
		}
		s.ran(strings.TrimSpace(strings.Repeat("SUCCEEDED ", 50)), "")
	})
}

func TestJob_DrainsAndLostNodes(t *testing.T) {
	t.Parallel()
	in := tidyJob("")
	in.Retries = 2
	withJob(t, in, func(t *testing.T, s *shop) {
		s.runJob()
		first := s.nodeOf(s.attempt())
		s.must(s.RetireNode(ctx, string(first.ID)))
		s.pass(30 * time.Second)
		same(t, "the node waits for the run", true, s.View().NodeByUID(first.UID).Live())
		s.must(s.DrainNode(ctx, model.DrainNodeInput{ID: string(first.ID), Deadline: new(time.Duration)}))
		s.pass(30 * time.Second)
		same(t, "the attempts after the drain", 2, s.jobRuns()[0].Attempts)
		s.silent[s.nodeOf(s.attempt()).UID] = true
		s.acts["tidy"] = "exit 0"
		s.pass(4 * time.Minute)
		s.ran("RUNNING", "")
		s.pass(3 * time.Minute)
		s.ran("SUCCEEDED", "")
	})
}

func TestJob_WithAnImage(t *testing.T) {
	t.Parallel()
	withJob(t, tidyJob(""), func(t *testing.T, s *shop) {
		s.putOCI(t, "tools", "1", runtime.GOARCH)
		in := tidyJob("")
		in.Project, in.App, in.Image, in.Secrets = "shop", "", "tools", []string{"token"}
		_, _, err := s.Jobs().Create(ctx, in, true)
		wantText(t, err, "muster secret set shop/token")
		if _, err := s.SetSecret(ctx, model.SetSecretInput{Name: "shop/token", Generate: true}); err != nil {
			t.Fatal(err)
		}
		s.setJob(in)
		_, _, err = s.RemoveSecret(ctx, "shop/token")
		wantText(t, err, "job:shop/tidy")
		s.must(s.PruneImages(ctx, model.PruneImagesInput{Imported: true}))
		s.runJob()
		s.ran("RUNNING", "")
		same(t, "the secret has a value", true, s.attempt().Runtime.NamedSecrets[0].ID != "")
		same(t, "the owner", "shop/tidy-job", s.Instance(s.attempt().InstanceID).AppPath)
	})
}

func TestJob_OfAServiceWithoutReplicas(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		file := shopFile("web", "tidy")
		file.Apps[1].App.Replicas = new(0)
		file.Jobs = []model.JobInput{{JobSettings: model.JobSettings{Name: "tidy", App: "tidy", Schedule: "@daily"}}}
		s.up(file)
		s.up(shopFile("web")) // an orphan keeps its job
		s.stepClock(24 * time.Hour)
		s.started("web tidy")
		file = shopFile("web")
		file.Prune = true
		same(t, "the plan", model.ActionRemove, s.up(file).Jobs[0].Action)
		s.running("web n1")
	})
}

func TestJob_BadInput(t *testing.T) {
	t.Parallel()
	withJob(t, tidyJob(""), func(t *testing.T, s *shop) {
		for text, change := range map[string]func(*model.JobInput){
			"--replace":          func(in *model.JobInput) { in.Retries = 1 },
			"never fires":        func(in *model.JobInput) { in.Schedule = "0 0 31 2 *" },
			"there is no app":    func(in *model.JobInput) { in.App = "web" },
			"either an app":      func(in *model.JobInput) { in.Image = "minimal" },
			"project of its app": func(in *model.JobInput) { in.Project = "blog" },
			"to the app instead": func(in *model.JobInput) { in.Secrets = []string{"a"} },
			"name: ":             func(in *model.JobInput) { in.Name = "a b" },
			"command: ":          func(in *model.JobInput) { in.Command = []string{""} },
			"timeLimit: ":        func(in *model.JobInput) { in.TimeLimit = -1 },
			"memLimitMb: ":       func(in *model.JobInput) { in.MemLimitMB = 1 },
		} {
			in := tidyJob("")
			change(&in)
			_, _, err := s.Jobs().Create(ctx, in, false)
			wantText(t, err, text)
		}
		_, _, err := s.Jobs().Remove(ctx, "tidy")
		wantText(t, err, "did you mean shop/tidy?")
	})
}

func TestJob_ANewServerWaitsForTheStartOfARun(t *testing.T) {
	t.Parallel()
	for want, starts := range map[string]bool{"SUCCEEDED": true, "FAILED": false} {
		t.Run(want, func(t *testing.T) {
			withJob(t, tidyJob(""), func(t *testing.T, s *shop) {
				s.acts["tidy"] = "exit 0"
				usual := s.alter
				s.alter = func(_ *model.Node, m *model.InstanceReportInput) {
					if run := s.attempt(); run != nil && m.ID == run.InstanceID {
						m.Status, m.Services = model.Provisioning, nil
					}
				}
				s.runJob()
				s.stop()
				time.Sleep(2 * time.Hour)
				s.restartServer()
				s.pass(100 * time.Second)
				s.ran("RUNNING", "")
				reason := "has not started it within"
				if starts {
					s.alter, reason = usual, ""
				}
				s.pass(30 * time.Second)
				s.ran(want, reason)
			})
		})
	}
}
