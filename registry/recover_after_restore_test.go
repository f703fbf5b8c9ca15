package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestRecoverApp_AfterTheServerWasRecovered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lost  []int
		empty bool
	}{
		"its node is lost":    {lost: []int{0}},
		"another is lost too": {lost: []int{0, 2}},
		"without its data":    {lost: []int{0}, empty: true},
	} {
		t.Run(name, func(t *testing.T) {
			withData(t, func(t *testing.T, f *farm) {
				for _, k := range c.lost {
					f.silent[f.nodes[k].UID] = true
				}
				f.restoreServer(t)
				f.pass(70 * time.Second)
				f.recover(model.RecoverAppInput{Empty: c.empty})
				f.pass(15 * time.Second)
				f.is(model.AppRunning, "")
			})
		})
	}
}
