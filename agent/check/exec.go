package check

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
)

// exec runs a command. Its exit codes are those of Nagios plugins: 0 is OK, 1 WARNING, 2 CRITICAL, and all others
// UNKNOWN.
func (p *Probe) exec(ctx context.Context, c model.Check) Outcome {
	if p.Exec == nil {
		return unknown("this node cannot run commands in instances")
	}
	var out tail
	exit, err := p.Exec(ctx, c.Command, &out)
	statuses := []model.CheckStatus{model.CheckOK, model.CheckWarning, model.CheckCritical}
	switch {
	case err != nil:
		return unknown(err.Error() + "\n" + out.String())
	case exit.Failure != "", exit.Signal != 0, exit.Code < 0, exit.Code >= len(statuses):
		return unknown(exit.String() + "\n" + out.String())
	}
	return Outcome{statuses[exit.Code], out.String()}
}

// healthCheck runs a command as Docker does: every end but exit code 0 is CRITICAL.
func (p *Probe) healthCheck(ctx context.Context, c model.Check) Outcome {
	if p.HealthCheck == nil {
		return unknown("this node cannot run commands in instances")
	}
	var out tail
	exit, err := p.HealthCheck(ctx, c.Command, &out)
	switch {
	case err != nil:
		return unknown(err.Error() + "\n" + out.String())
	case exit.Code != 0:
		return Outcome{model.CheckCritical, exit.String() + "\n" + out.String()}
	}
	return Outcome{model.CheckOK, out.String()}
}

// tail retains the last model.MaxOutputBytes bytes written to it.
type tail struct{ kept []byte }

func (t *tail) Write(p []byte) (int, error) {
	n := len(p)
	p = p[max(0, n-model.MaxOutputBytes):]
	drop := max(0, len(t.kept)+len(p)-model.MaxOutputBytes)
	t.kept = append(slices.Delete(t.kept, 0, drop), p...)
	return n, nil
}

func (t *tail) String() string { return string(t.kept) }
