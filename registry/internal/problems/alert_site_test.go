package problems_test

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// startApps runs the apps a0, a1 and so on, whose commands are their names.
func startApps(a *fixture.AlertCluster, n int, change func(int, *model.DeployAppInput)) {
	for k := range n {
		in := model.DeployAppInput{Name: fmt.Sprint("a", k)}
		in.Command = []string{in.Name}
		if change != nil {
			change(k, &in)
		}
		_, err := a.DeployApp(fixture.Ctx, in)
		fixture.WantCode(a.T, err, "")
	}
	a.Wait(40 * time.Second)
}

func reopen(a *fixture.AlertCluster, s fixture.Setup) {
	a.Stop()
	s.Dir = a.Dir
	a.Server = fixture.Open(a.T, s)
	for _, n := range a.Machines {
		if !a.Silent[n.UID] && a.View().NodeByUID(n.UID).Live() {
			a.Returns(a.T, n)
		}
	}
}
