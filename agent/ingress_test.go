package agent

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/internal/ingress"
)

func TestIngress_LogsItsRecoveryOnce(t *testing.T) {
	var log strings.Builder
	a := &Agent{o: Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}, ingress: &ingressState{}}
	serving := ingress.Status{HasHosts: true}
	failed := ingress.Status{HasHosts: true, Problem: "it does not run"}
	withoutHosts := ingress.Status{}
	for _, status := range []ingress.Status{serving, failed, failed, serving, serving, failed, withoutHosts} {
		a.observeIngress(status)
	}
	if strings.Count(log.String(), "answers for hosts again") != 1 {
		t.Errorf("it logged\n%s", &log)
	}
}
