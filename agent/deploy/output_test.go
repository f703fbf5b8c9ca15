package deploy_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

func TestReports_HaveTheOutputInItsOwnField(t *testing.T) {
	const row = "eve: owes 12"
	for name, change := range map[string]func(*model.ServiceAssignment){
		"crash": func(s *model.ServiceAssignment) { s.Command = []string{"crash"} },
		"hook":  func(s *model.ServiceAssignment) { s.Runtime.PostStart = []model.Hook{{Command: []string{"crash"}}} },
		"check": func(s *model.ServiceAssignment) {
			s.Command, s.Restart.OnCheck = []string{"hang"}, true
			s.Checks = []model.Check{{Name: "up", Kind: model.TTLCheck}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				defer func() { n.stop(); n.host.Close() }()
				n.host.Program("crash", func(p *drivertest.Process) int {
					p.Print(row)
					return 1
				})
				n.host.Program("hang", func(p *drivertest.Process) int {
					p.Print(row)
					select {
					case <-p.Term:
					case <-p.Killed:
					}
					return 0
				})
				s := service()
				s.Restart.Attempts = 1
				change(s)
				n.want(true, s)
				r := n.wantSaid(9*time.Minute, model.ServiceFailed, model.HealthBad)
				if r.ReasonOutput != row || !strings.HasSuffix(r.Reason, ": "+row) {
					t.Errorf("the reason is %q, with the output %q", r.Reason, r.ReasonOutput)
				}
			})
		})
	}
}
