package traffic

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/internal/ingress"
	"github.com/muster-cloud/muster/model"
)

// deafNode ignores what the ingress tells the agent.
type deafNode struct{ Node }

func (deafNode) SetConditions(string, []model.NodeConditionInput) {}
func (deafNode) TriggerOfflinePlan()                              {}

func TestIngress_LogsItsRecoveryOnce(t *testing.T) {
	var log strings.Builder
	p := &Part{node: deafNode{}, o: Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}, ingress: &ingressState{}}
	serving := ingress.Status{HasHosts: true}
	failed := ingress.Status{HasHosts: true, Problem: "it does not run"}
	withoutHosts := ingress.Status{}
	for _, status := range []ingress.Status{serving, failed, failed, serving, serving, failed, withoutHosts} {
		p.observeIngress(status)
	}
	if strings.Count(log.String(), "serves domains again") != 1 {
		t.Errorf("it logged\n%s", &log)
	}
}
