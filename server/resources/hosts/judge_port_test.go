package hosts_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// dbWithPorts returns a project whose only service, db, forwards some ports.
func dbWithPorts(ports ...model.PortMapping) model.ApplyProjectInput {
	in := composeFile("db")
	in.Apps[0].App.Runtime.Ports = ports
	return in
}

// A program that listens on another port behind the same port of the node has closed nothing.
func TestJudge_ARollbackReturnsAPortToItsPreviousTarget(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		s.Up(dbWithPorts(model.PortMapping{Address: "0.0.0.0", Port: 7000, Target: 5432}))
		s.Up(dbWithPorts(model.PortMapping{Address: "0.0.0.0", Port: 7000, Target: 6432}))

		_, _, err := s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"})

		wantRisks(t, err)
	})
}

// A rollback rejects an update, whose correction may add the same port again. Another rollback may not, and neither may
// a deployment once a deployment has closed that port.
func TestJudge_ACorrectedUpdateRepeatsThePortThatWasRolledBack(t *testing.T) {
	t.Parallel()
	const risk = "PATH_OPENED:shop/db:5432"
	port := model.PortMapping{Address: "0.0.0.0", Port: 7000, Target: 5432}
	rollBackProjectTo := func(s *fixture.Shop, version int) error {
		in := model.RollbackProjectInput{Name: "shop", Version: version}
		return fixture.ErrOf3(s.Versions.Rollback(fixture.Ctx, in))
	}
	rollBackAppTo := func(s *fixture.Shop, release int) error {
		return fixture.ErrOf(s.Apps.RollbackApp(fixture.Ctx, model.RollbackAppInput{ID: "shop/db", Release: release}))
	}
	for name, rollBackTo := range map[string]func(*fixture.Shop, int) error{
		"a rollback of the project": rollBackProjectTo,
		"a rollback of the app":     rollBackAppTo,
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
				s.Up(dbWithPorts())
				s.Up(dbWithPorts(port))
				fixture.NoError(t, rollBackTo(s, 1))
				s.Reach(model.ProjectRunning, "")

				wantRisks(t, rollBackProjectTo(s, 2), risk)
				wantRisks(t, rollBackAppTo(s, 2), risk)
				s.Up(dbWithPorts(port))

				s.Up(dbWithPorts())
				_, _, err := s.Versions.Apply(fixture.Ctx, dbWithPorts(port))
				wantRisks(t, err, risk)
			})
		})
	}
}

// A service returns after muster down with the port that has bypassed its login, but with no wider one.
func TestJudge_AServiceReturnsWithItsBypass(t *testing.T) {
	t.Parallel()
	const risk = "PATH_OPENED:shop/web:80"
	webAt := func(address string) model.ApplyProjectInput {
		in := composeFile("web | shop.localhost, shop.localhost/admin login")
		in.Apps[0].App.Runtime.Ports = []model.PortMapping{{Address: address, Port: 7000, Target: 80}}
		return in
	}
	fixture.WithIngress(t, func(t *testing.T, f *fixture.IngressCluster) {
		f.Mu.Unlock() // the node follows its routes while time advances
		defer f.Mu.Lock()
		up := func(in model.ApplyProjectInput, acknowledge ...string) error {
			in.Acknowledge = acknowledge
			defer f.Advance(time.Minute)
			return fixture.ErrOf3(f.Versions.Apply(fixture.Ctx, in))
		}
		down := func() {
			fixture.NoError(t, fixture.ErrOf3(f.Versions.Remove(fixture.Ctx, model.RemoveProjectInput{Name: "shop"})))
		}
		wantRisks(t, up(webAt("0.0.0.0"), risk))

		down()
		down() // as a pipeline does after a lost answer
		f.Advance(time.Minute)
		wantRisks(t, up(webAt("0.0.0.0")))

		wantRisks(t, up(webAt("127.0.0.1")))
		down()
		f.Advance(time.Minute)
		wantRisks(t, up(webAt("0.0.0.0")), risk)
	})
}

// A rollback reads no Compose file, so its refusal doesn't advise a change of the file's ports.
func TestJudge_ARefusedRollbackAdvisesADeployment(t *testing.T) {
	t.Parallel()
	fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
		s.Up(dbWithPorts(model.PortMapping{Address: "0.0.0.0", Port: 7000, Target: 5432}))
		s.Up(dbWithPorts())

		_, _, err := s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop"})

		wantRisks(t, err, "PATH_OPENED:shop/db:5432")
		s.Has(model.RisksOf(err)[0].Avoid, "instead of rolling back, deploy")
		fixture.Equal(t, "the declaration", "", model.RisksOf(err)[0].Acknowledge)
	})
}

// An update moves the port of db to a proxy. If that has never worked, the rollback gives visitors their site back. If the
// proxy has worked, or was given fewer machines, somebody has closed the port of db on purpose.
func TestJudge_ARollbackTakesAPortBackFromAServiceThatHasNeverWorked(t *testing.T) {
	t.Parallel()
	const risk = "PATH_OPENED:shop/db:5432"
	for name, test := range map[string]struct {
		act, address string
		wantRisks    []string
	}{
		"a broken proxy":             {act: "fail", address: "0.0.0.0"},
		"a proxy that works":         {address: "0.0.0.0", wantRisks: []string{risk}},
		"a broken proxy at loopback": {act: "fail", address: "127.0.0.1", wantRisks: []string{risk}},
	} {
		t.Run(name, func(t *testing.T) {
			fixture.WithShop(t, []int{8192}, func(t *testing.T, s *fixture.Shop) {
				s.Up(dbWithPorts(model.PortMapping{Address: "0.0.0.0", Port: 7000, Target: 5432}))
				update := composeFile("db", "proxy")
				update.Apps[1].DependsOn = []model.Dependency{{App: "db", Condition: "STARTED"}}
				update.Apps[1].App.Runtime.Ports = []model.PortMapping{{Address: test.address, Port: 7000, Target: 80}}
				s.Acts["proxy"] = test.act
				s.Must(s.Versions.Apply(fixture.Ctx, update))
				s.Advance(15 * time.Minute)

				_, _, err := s.Versions.Rollback(fixture.Ctx, model.RollbackProjectInput{Name: "shop", Version: 1})

				wantRisks(t, err, test.wantRisks...)
			})
		})
	}
}
