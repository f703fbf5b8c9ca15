package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/directory"
)

func TestRequestGrace(t *testing.T) {
	for set, want := range map[time.Duration]time.Duration{0: time.Minute, time.Hour: time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			a := &Agent{directory: newDirectoryCopy(Options{})}
			a.directory.records = &directory.Directory{}
			a.directory.records.Apply(&directory.Update{
				Apps:    []*directory.App{{ID: "app-1", Hosted: true, RequestGrace: set}},
				Members: []*directory.Member{{ID: "i-1", Machine: "m", App: "app-1"}},
			})
			began := time.Now()
			for a.directory.isWithinRequestGrace("m") {
				time.Sleep(time.Second)
			}
			if got, shortened := time.Since(began), a.isLastReplica("m"); got != want || shortened != (set == 0) {
				t.Errorf("the setting %s gives %s; shortened for the last replica: %t", set, got, shortened)
			}
		})
	}
}
