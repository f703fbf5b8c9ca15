package model_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestPortCheckAdvice_WithoutTheOutputOfTheCheck(t *testing.T) {
	check := model.Check{Name: "tcp", Kind: model.TCPCheck, Interval: 5 * time.Second, Tries: 2}
	s := model.Service{Replica: &model.Replica{}}
	s.Port, s.Checks = 80, []model.Check{check.WithDefaults()}
	s.CheckResults = []model.CheckResult{{Name: "tcp", Status: model.CheckCritical}}
	for reason, want := range map[string]string{
		"the program listens on port 3000, not on port 80":                       "another --port",
		"the program listens on 127.0.0.1:3000, not on port 80":                  "listen on 0.0.0.0:80",
		"the program listens only on 127.0.0.1:80: make it listen on 0.0.0.0:80": "",
	} {
		s.HealthReason = reason
		if got := s.PortCheckAdvice(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: the advice is %q, want %q", reason, got, want)
		}
	}
}
