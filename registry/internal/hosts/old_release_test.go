package hosts_test

import (
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// In these tests, the command web has a login of its own. The command open has none, because it expects the proxy.

// reachedCode returns the commands of the replicas that get the requests of shop.localhost.
func reachedCode(s *fixture.Shop) (commands []string) {
	v := s.View()
	if h := hosts.RouteOf(v, "shop.localhost", ""); len(h.Withheld) == 0 {
		for replica := range v.ReplicasOf(h.AppID) {
			if replica.Replica.Serving && replica.Status == model.ServiceRunning && replica.Desired == model.WantRunning {
				commands = append(commands, replica.Command[0])
			}
		}
	}
	return slices.Compact(commands)
}

func wantVisitorsReach(t *testing.T, s *fixture.Shop, want ...string) {
	t.Helper()
	fixture.Equal(t, "the code that visitors reach", want, reachedCode(s))
}

func rollBack(s *fixture.Shop) *model.ProjectPlan {
	s.T.Helper()
	plan, _, err := s.Versions().Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"})
	fixture.NoError(s.T, err)
	return plan
}

// Each way back fails twice, and succeeds at the third attempt, during which the server restarts.
func TestOldRelease_TheDomainIsClosedUntilItIsReplaced(t *testing.T) {
	t.Parallel()
	const sentence = "shop.localhost stays closed until the update has succeeded, because shop/web still has a release " +
		"that was deployed while another app had this domain; to change that now, run muster deploy shop/web --host shop.localhost"
	for name, takeBack := range map[string]func(*fixture.Shop) *model.ProjectPlan{
		"a rollback": func(s *fixture.Shop) *model.ProjectPlan {
			plan, _, err := s.Versions().Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop", Version: 1})
			fixture.NoError(s.T, err)
			return plan
		},
		"an update prunes the proxy": func(s *fixture.Shop) *model.ProjectPlan {
			return s.Apply(composeFile("web | shop.localhost"))
		},
		"an update changes the proxy too": func(s *fixture.Shop) *model.ProjectPlan {
			return s.Apply(composeFile("web | shop.localhost", "proxy=other"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web | shop.localhost"))
				s.Up(composeFile("web=open", "proxy | shop.localhost"))

				s.Acts["web"] = "fail"
				for range 2 {
					plan := takeBack(s)
					wantVisitorsReach(t, s)
					s.Has(plan.Warnings, sentence)
					s.Reach(model.ProjectFailed, sentence)
					wantVisitorsReach(t, s)
				}
				s.Has(s.Hosts().OfApp(fixture.Ctx, appID(s, "web"))[0].StatusReason, "it answers 403", sentence, "!translate")
				s.Has(s.Explain("shop/web"), sentence)

				delete(s.Acts, "web")
				takeBack(s)
				s.RestartServer()
				wantVisitorsReach(t, s)
				s.Reach(model.ProjectRunning, "")
				wantVisitorsReach(t, s, "web")
				s.WritesNothing()
			})
		})
	}
}

// Visitors of a closed domain get 403, so the cluster must have a critical problem for as long as the domain is closed.
// That holds also when a deployment of another release has made the app healthy again.
func TestOldRelease_AClosedDomainIsAnOutage(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		outage := func() string {
			for _, problem := range s.Problems(fixture.Ctx, 10) {
				if problem.Code == model.HostNotServed {
					return string(problem.Severity) + ": " + problem.Summary
				}
			}
			return "none"
		}
		const closed = "CRITICAL: requests to shop.localhost get 403, because the update of shop/web is unfinished"
		s.Up(composeFile("web=open", "proxy | shop.localhost"))
		s.Acts["bad"] = "fail"

		s.Apply(composeFile("web=bad | shop.localhost"))
		s.Reach(model.ProjectFailed, "stays closed")
		s.Advance(time.Minute)
		fixture.Equal(t, "the outage after the failure", closed, outage())

		repair := model.DeployAppInput{Project: "shop", Name: "web", AppSettings: model.AppSettings{Command: []string{"web"}}}
		fixture.NoError(t, fixture.ErrOf(s.DeployApp(fixture.Ctx, repair)))
		s.Advance(2 * time.Minute)
		wantVisitorsReach(t, s)
		fixture.Equal(t, "the outage after a deployment that leaves the domain closed", closed, outage())

		s.Up(composeFile("web | shop.localhost"))
		s.Advance(time.Minute)
		wantVisitorsReach(t, s, "web")
		fixture.Equal(t, "the outage after the advised muster up", "none", outage())
	})
}

func TestOldRelease_AnUndoOpensTheDomainForTheRestoredRelease(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		s.Up(fixture.Untested(composeFile("web | shop.localhost", "db @data")))
		s.Up(fixture.Untested(composeFile("web=open", "proxy | shop.localhost", "db=db2 @data")))

		s.Undo(0)

		var reached []string
		for range 300 {
			reached = slices.Compact(append(reached, reachedCode(s.Shop)...))
			s.Advance(100 * time.Millisecond)
		}
		fixture.Equal(t, "the code that visitors reach in turn", []string{"proxy", "web"}, reached)
	})
}

func TestOldRelease_AnUpdateWhoseBackupFailsOpensNothing(t *testing.T) {
	t.Parallel()
	fixture.WithUndoShop(t, func(t *testing.T, s *fixture.UndoShop) {
		s.Acts["bad"] = "fail"
		s.Up(fixture.Untested(composeFile("web=open", "proxy | shop.localhost", "db @data")))
		failing := fixture.Untested(composeFile("web=bad | shop.localhost", "db @data"))
		failing.Backup = new(false)
		s.Apply(failing)
		s.Reach(model.ProjectFailed, "stays closed")

		s.Disks.Failure = "no room"
		update := fixture.Untested(composeFile("web | shop.localhost", "db=db2 @data"))
		update.Backup = new(true)
		s.Apply(update)
		s.Advance(time.Minute)

		wantVisitorsReach(t, s.Shop)
		s.Has(whatWaits(s.Shop), "stays closed")
	})
}

func TestOldRelease_TheDomainWaitsAtAProxyThatStays(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web | shop.localhost", "proxy"))
		s.Up(composeFile("web=open", "proxy | shop.localhost"))
		s.Acts["web"] = "fail"

		rollBack(s)
		s.Reach(model.ProjectFailed, "")
		wantVisitorsReach(t, s, "proxy")

		s.Must(s.StopApp(fixture.Ctx, appID(s, "proxy")))
		s.Advance(30 * time.Second)
		wantVisitorsReach(t, s)

		delete(s.Acts, "web")
		s.Up(composeFile("web | shop.localhost"))
		wantVisitorsReach(t, s, "web")
	})
}

func TestOldRelease_AfterAFailedRollback(t *testing.T) {
	t.Parallel()
	type list = []string
	for name, c := range map[string]struct {
		act  func(t *testing.T, s *fixture.Shop)
		want list
	}{
		"a restart opens nothing": {
			act: func(t *testing.T, s *fixture.Shop) {
				_, err := s.RestartApp(fixture.Ctx, model.RestartAppInput{ID: appID(s, "web")})
				fixture.NoError(t, err)
			},
		},
		"up for another app opens nothing, and neither does the next failure": {
			act: func(_ *testing.T, s *fixture.Shop) {
				s.Apply(onlyService("worker", composeFile("web | shop.localhost", "worker")))
				s.Apply(composeFile("web=bad | shop.localhost", "worker"))
			},
		},
		"a rollback to a version that has recorded the failure opens nothing": {
			act: func(_ *testing.T, s *fixture.Shop) {
				plan := s.Apply(onlyService("worker", composeFile("web | shop.localhost", "worker")))
				s.Apply(composeFile("web=bad | shop.localhost", "worker"))
				s.Reach(model.ProjectFailed, "")
				s.Must(s.Versions().Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop", Version: plan.Version}))
			},
		},
		"deploy --host opens the domain at once": {
			act: func(t *testing.T, s *fixture.Shop) {
				deployApp(t, s, model.DeployAppInput{Project: "shop", Name: "web", Hosts: []model.HostInput{{Host: "shop.localhost"}}})
			},
			want: list{"open"},
		},
		"a return to the proxy opens the domain": {
			act: func(_ *testing.T, s *fixture.Shop) {
				s.Must(s.Versions().Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop", Version: 2}))
			},
			want: list{"proxy"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web | shop.localhost"))
				s.Up(composeFile("web=open", "proxy | shop.localhost"))
				s.Acts["web"] = "fail"
				rollBack(s)
				s.Reach(model.ProjectFailed, "")

				c.act(t, s)
				s.Advance(time.Minute)

				wantVisitorsReach(t, s, c.want...)
			})
		})
	}
}

func TestOldRelease_ADomainThatReturnsAfterItsRemovalWaitsToo(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		s.Up(composeFile("web=open", "proxy | shop.localhost"))
		s.Up(composeFile("web=open"))

		s.Apply(composeFile("web=bad | shop.localhost"))

		wantVisitorsReach(t, s)
	})
}

func TestOldRelease_TheReplicasOfAnAbandonedRolloutGetNoVisitors(t *testing.T) {
	withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
		withReplicas := func(in model.ApplyProjectInput) model.ApplyProjectInput {
			in.Apps[0].App.Replicas = new(3)
			return in
		}
		s.Up(withReplicas(composeFile("web | shop.localhost")))
		s.Apply(withReplicas(composeFile("web=open", "proxy | shop.localhost")))
		for s.View().AppAt("shop/web").UpdatedReplicas == 0 {
			s.Advance(100 * time.Millisecond)
		}
		s.Must(s.PauseRollout(fixture.Ctx, appID(s, "web")))

		rollBack(s)

		wantVisitorsReach(t, s)
		s.Reach(model.ProjectRunning, "")
		s.Advance(time.Minute)
		wantVisitorsReach(t, s, "web")
	})
}

func TestOldRelease_NothingIsClosedWithoutNeed(t *testing.T) {
	t.Parallel()
	type list = []string
	for name, c := range map[string]struct {
		second, third list
		want          string
	}{
		"the release stays": {
			second: list{"web=open", "proxy | shop.localhost"},
			third:  list{"web=open | shop.localhost"},
			want:   "open",
		},
		"the release was deployed for the domain": {
			second: list{"web", "proxy | shop.localhost"},
			third:  list{"web=bad | shop.localhost"},
			want:   "web",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFailingShop(t, func(t *testing.T, s *fixture.Shop) {
				s.Up(composeFile("web | shop.localhost"))
				s.Up(composeFile(c.second...))

				plan := s.Apply(composeFile(c.third...))

				wantVisitorsReach(t, s, c.want)
				s.Has(plan.Warnings, "!"+model.WarnHostDeferred)
			})
		})
	}
}
