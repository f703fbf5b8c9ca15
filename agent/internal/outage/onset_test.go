package outage_test

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnset_IsTheFirstFailedRequest(t *testing.T) {
	const requests = "/ /a /b /c /d /e"
	for name, c := range map[string]struct {
		program    program
		wantFault  string
		wantStatus int
	}{
		"all pages give 500":                 {"500", "errors!", 500},
		"all pages give 503":                 {"503", "errors!", 503},
		"the connections are reset":          {"reset", "errors!", 0},
		"all pages but the front page fail":  {"500 /=200", "pages", 0},
		"all pages but the front page hang":  {"hang /=200", "pages-hang", 0},
		"the program refuses its connection": {"refuse", "no-connection!", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, 1)
				s.expect("before the fault", "", phase{60, "", requests})
				began := time.Now()
				s.expect("during the fault", c.wantFault, phase{180, c.program, requests})
				if got := s.Onset(); !got.Since.Equal(began) || got.Status != c.wantStatus {
					t.Errorf("onset = %v, want %v with status %d", got, began, c.wantStatus)
				}
			})
		})
	}
}

func TestOnset_LeavesOutAnEarlierMaintenance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 1)
		s.run(phase{30, "", "/"}, phase{120, "maintenance", "/"})
		began := time.Now()
		s.expect("after the maintenance", "errors!", phase{30, "500", "/"})
		if got := s.Onset().Since; got.Before(began) {
			t.Errorf("the outage began at %v, want %v or later", got, began)
		}
	})
}
