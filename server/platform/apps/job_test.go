package apps_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func stepClock(s *fixture.Shop, d time.Duration) {
	s.Ahead.Add(int64(d))
	s.Advance(4 * time.Second)
}

func TestJob_RunsLikeItsApp(t *testing.T) {
	t.Parallel()
	in := fixture.TidyJob("@daily")
	in.Env, in.MemLimitMB = model.Map{"OWN": "private"}, 300
	fixture.WithJob(t, in, func(t *testing.T, s *fixture.Shop) {
		s.Up(fixture.ShopFile("web @data"))
		stepClock(s, 24*time.Hour)
		run, replica := s.Attempt(), s.Apps.ReplicasOf(s.Seen(fixture.Ctx).App("shop/web"))[0]
		i := s.View().Instance(run.InstanceID)
		fixture.Equal(t, "the variables", model.Map{"KEY": "hunter2", "OWN": "private", "MUSTER_JOB_TIME": "2000-01-02T00:00:00Z"}, run.Env)
		fixture.Equal(t, "the instance", "shop/web data 300", fmt.Sprint(i.AppPath, " ", i.Volumes[0].Name, " ", i.MemLimitMB))
		fixture.Equal(t, "the node", s.NodeOf(replica).ID, s.NodeOf(run).ID)
		for o := range s.View().Objects() {
			fixture.Equal(t, "a value in "+o.ID, false, strings.Contains(o.Body, "private"))
		}
		s.Up(fixture.ShopFile("web=next @data"))
		s.WantRuns("RUNNING", "")
		s.Acts["tidy"] = "exit 0"
		s.HasProblems()
		s.Must(s.StopApp(fixture.Ctx, "shop/web"))
		stepClock(s, 24*time.Hour)
		delete(s.Acts, "tidy")
		s.RunJob()
		s.WantRuns("SUCCEEDED SKIPPED RUNNING", "its app is stopped")
		s.Must(s.RemoveApp(fixture.Ctx, "shop/web"))
		s.HasProblems()
		s.WantRuns("", "")
		s.Running("")
	})
}

func TestJob_RetriesAndTimeLimit(t *testing.T) {
	t.Parallel()
	in := fixture.TidyJob("")
	in.Retries, in.TimeLimit = 1, 20*time.Second
	fixture.WithJob(t, in, func(t *testing.T, s *fixture.Shop) {
		s.RunJob()
		stepClock(s, time.Hour)
		s.WantRuns("RUNNING", "")
		s.Advance(16 * time.Second)
		s.WantRuns("WAITING", "time limit of 20s")
		s.HasProblems()
		s.Acts["tidy"] = "fail"
		s.Advance(12 * time.Second)
		s.WantRuns("FAILED", "status 3")
		s.Started("tidy tidy")
		s.HasProblems("the job shop/tidy has failed after 2 attempts")
		s.Acts["tidy"] = "exit 0"
		s.RunJob()
		s.HasProblems()
	})
}

func TestJob_Overlap(t *testing.T) {
	t.Parallel()
	in := fixture.TidyJob("* * * * *")
	fixture.WithJob(t, in, func(t *testing.T, s *fixture.Shop) {
		for range 3 {
			stepClock(s, time.Minute)
		}
		s.WantRuns("RUNNING MISSED WAITING", "run 1 has not finished")
		_, _, err := s.Jobs.Start(fixture.Ctx, "tidy", "")
		fixture.WantCode(t, err, model.Conflict)
		in.Overlap = true
		s.SetJob(in)
		s.Must(s.Jobs.Start(fixture.Ctx, "tidy", "once"))
		s.Must(s.Jobs.Start(fixture.Ctx, "tidy", "once"))
		s.Advance(3 * time.Second)
		s.Started("tidy tidy tidy")
		s.Must(s.Jobs.Cancel(fixture.Ctx, "tidy"))
		s.WantRuns("CANCELLED MISSED CANCELLED CANCELLED", "")
	})
}

func TestJob_ClockSteps(t *testing.T) {
	t.Parallel()
	fixture.WithJob(t, fixture.TidyJob("@daily"), func(t *testing.T, s *fixture.Shop) {
		s.Acts["tidy"] = "exit 0"
		stepClock(s, 72*time.Hour)
		s.WantRuns("MISSED SUCCEEDED", "")
		s.HasProblems("the job shop/tidy has missed 2 runs, and has succeeded since")
		stepClock(s, -30*time.Minute)
		stepClock(s, 45*time.Minute)
		s.HasProblems()
		stepClock(s, 26*time.Hour)
		s.WantRuns("MISSED SUCCEEDED MISSED", "did not start within 1h")
		s.Started("tidy")
		stepClock(s, -98*time.Hour)
		s.HasProblems("the job shop/tidy pauses, because the server's clock was set back")
		s.RunJob()
		for range 52 {
			stepClock(s, 24*time.Hour)
		}
		s.WantRuns(strings.TrimSpace(strings.Repeat("SUCCEEDED ", 50)), "")
	})
}

func TestJob_DrainsAndLostNodes(t *testing.T) {
	t.Parallel()
	in := fixture.TidyJob("")
	in.Retries = 2
	fixture.WithJob(t, in, func(t *testing.T, s *fixture.Shop) {
		s.RunJob()
		first := s.NodeOf(s.Attempt())
		s.Must(s.Apps.RetireNode(fixture.Ctx, string(first.ID)))
		s.Advance(30 * time.Second)
		fixture.Equal(t, "the node waits for the run", true, s.View().NodeByUID(first.UID).Live())
		s.Must(s.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: string(first.ID), Deadline: new(time.Duration)}))
		s.Advance(30 * time.Second)
		fixture.Equal(t, "the attempts after the drain", 2, s.JobRuns()[0].Attempts)
		s.Silent[s.NodeOf(s.Attempt()).UID] = true
		s.Acts["tidy"] = "exit 0"
		s.Advance(4 * time.Minute)
		s.WantRuns("RUNNING", "")
		s.Advance(3 * time.Minute)
		s.WantRuns("SUCCEEDED", "")
	})
}

func TestJob_WithAnImage(t *testing.T) {
	t.Parallel()
	fixture.WithJob(t, fixture.TidyJob(""), func(t *testing.T, s *fixture.Shop) {
		s.PutOCI(t, "tools", "1", runtime.GOARCH)
		in := fixture.TidyJob("")
		in.Project, in.App, in.Image, in.Secrets = "shop", "", "tools", []string{"token"}
		_, _, err := s.Jobs.Create(fixture.Ctx, model.CreateJobInput{Job: in, Replace: true})
		fixture.WantText(t, err, "muster secret set shop/token")
		if _, err := s.Apps.SetSecret(fixture.Ctx, model.SetSecretInput{Name: "shop/token", Generate: true}); err != nil {
			t.Fatal(err)
		}
		s.SetJob(in)
		_, _, err = s.Catalog.RemoveSecret(fixture.Ctx, "shop/token")
		fixture.WantText(t, err, "job:shop/tidy")
		s.Must(s.Catalog.PruneImages(fixture.Ctx, model.PruneImagesInput{Imported: true}))
		s.RunJob()
		s.WantRuns("RUNNING", "")
		fixture.Equal(t, "the secret has a value", true, s.Attempt().Runtime.NamedSecrets[0].ID != "")
		fixture.Equal(t, "the owner", "shop/tidy-job", s.View().Instance(s.Attempt().InstanceID).AppPath)
	})
}

func TestJob_OfAServiceWithoutReplicas(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{4096}, func(t *testing.T, s *fixture.Shop) {
		file := fixture.ShopFile("web", "tidy")
		file.Apps[1].App.Replicas = new(0)
		file.Jobs = []model.JobInput{{JobSettings: model.JobSettings{Name: "tidy", App: "tidy", Schedule: "@daily"}}}
		s.Up(file)
		s.Up(fixture.ShopFile("web")) // an orphan keeps its job
		stepClock(s, 24*time.Hour)
		s.Started("web tidy")
		file = fixture.ShopFile("web")
		file.Prune = true
		fixture.Equal(t, "the plan", model.ActionRemove, s.Up(file).Jobs[0].Action)
		s.Running("web n1")
	})
}

func TestJob_BadInput(t *testing.T) {
	t.Parallel()
	fixture.WithJob(t, fixture.TidyJob(""), func(t *testing.T, s *fixture.Shop) {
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
			in := fixture.TidyJob("")
			change(&in)
			_, _, err := s.Jobs.Create(fixture.Ctx, model.CreateJobInput{Job: in})
			fixture.WantText(t, err, text)
		}
		_, _, err := s.Jobs.Remove(fixture.Ctx, "tidy")
		fixture.WantText(t, err, "did you mean shop/tidy?")
	})
}

func TestJob_ANewServerWaitsForTheStartOfARun(t *testing.T) {
	t.Parallel()
	for want, starts := range map[string]bool{"SUCCEEDED": true, "FAILED": false} {
		t.Run(want, func(t *testing.T) {
			fixture.WithJob(t, fixture.TidyJob(""), func(t *testing.T, s *fixture.Shop) {
				s.Acts["tidy"] = "exit 0"
				usual := s.Alter
				s.Alter = func(_ *model.Node, m *model.InstanceReportInput) {
					if run := s.Attempt(); run != nil && m.ID == run.InstanceID {
						m.Status, m.Services = model.Provisioning, nil
					}
				}
				s.RunJob()
				s.Stop()
				time.Sleep(2 * time.Hour)
				s.RestartServer()
				s.Advance(100 * time.Second)
				s.WantRuns("RUNNING", "")
				reason := "has not started it within"
				if starts {
					s.Alter, reason = usual, ""
				}
				s.Advance(30 * time.Second)
				s.WantRuns(want, reason)
			})
		})
	}
}
