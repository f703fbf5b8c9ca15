package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/client"
)

// service explains the state of a service.
func (w *answer) service(ctx context.Context, api *client.Client) error {
	s, err := api.Service(ctx, muster.ServiceID(w.ID))
	if err != nil {
		return err
	}
	w.Kind, w.runsIn = "service", s.InstanceID
	w.Summary = fmt.Sprintf("service %s (%s) is %s in %s", s.ID, s.Name, serviceState(s), s.InstanceID)
	if s.Node != nil {
		w.Summary += " on " + string(s.Node.ID)
	}
	if s.Status == muster.ServiceRemoved || s.Status == muster.ServiceRemoving {
		w.because("%s", s.StatusReason)
		return nil
	}
	if err := w.itsInstance(ctx, api, s); err != nil {
		return err
	}
	if len(w.Because) == 0 {
		w.explainService(s)
	}
	if s.Node == nil {
		return nil
	}
	return w.itsNode(ctx, api, string(s.Node.ID), w.ID, string(s.InstanceID))
}

// itsInstance explains a problem of the service's instance or node.
func (w *answer) itsInstance(ctx context.Context, api *client.Client, s *client.Service) error {
	i, err := api.Instance(ctx, s.InstanceID)
	switch {
	case muster.CodeOf(err) == muster.NotFound:
		w.because("its instance %s is gone", s.InstanceID)
		w.advise("deploy it again into another instance")
		return nil
	case err != nil:
		return err
	case i.Status == muster.Running && i.UnhealthyBecause == nil:
		return nil
	case i.Status == muster.Running:
		w.because("%s", i.UnhealthyBecause.Reason)
		w.advise("check the node: muster why %s", nodeOf(i))
		return nil
	case s.Desired != muster.WantRunning, s.Status == muster.ServiceUnknown:
		return nil
	}
	w.because("its instance %s is %s", i.ID, i.Status)
	return w.explainInstance(ctx, api, i)
}

// explainService explains the status.
func (w *answer) explainService(s *client.Service) {
	switch s.Status {
	case muster.ServiceRunning:
		w.runs(s)
	case muster.ServiceDeploying, muster.ServicePending:
		w.because("its node is preparing it: %s", s.StatusReason)
		w.advise("follow its progress: muster watch --service %s", s.ID)
	case muster.ServiceStopped, muster.ServiceStopping:
		w.because("%s", stoppedBecause(s))
		w.advise("start it: muster service start %s", s.ID)
	case muster.ServiceRestarting:
		w.because("%s", orNothing(s.StatusReason))
		w.because("its restart policy (%s) has restarted it %s", restartText(s), counted(s.Restarts, "time"))
		w.looks(s)
	case muster.ServiceUnknown:
		w.because("%s", orNothing(s.StatusReason))
		w.because("its process and its node port stay unchanged until you decide; until then it is not in the " +
			"discovery feed")
		w.advise("manage it again, with its instance: muster instance adopt %s", s.InstanceID)
		w.advise("or remove it: muster service remove %s", s.ID)
	case muster.ServiceLost:
		w.because("%s", orNothing(s.StatusReason))
		w.advise("wait for its node, which brings it back, or deploy it again")
	default:
		w.because("%s", orNothing(s.StatusReason))
		if s.ExitCode != nil && !strings.Contains(s.StatusReason, "status") {
			w.because("its process exited with status %d", *s.ExitCode)
		}
		w.looks(s)
		w.advise("correct the cause, then restart it: muster service restart %s", s.ID)
	}
}

// lowestFree is the lowest port on which unprivileged users can listen.
const lowestFree = 1024

// looks advises where to find the cause of a failure.
func (w *answer) looks(s *client.Service) {
	w.logs(s)
	if s.Port > 0 && s.Port < lowestFree && s.User == "" && listened(s.StatusReason) {
		w.advise("only root can listen on ports below %d: use a higher port, or deploy it with --user root", lowestFree)
	}
}

// listened reports whether the process started and was then denied something, which may be a port.
func listened(reason string) bool {
	return strings.Contains(strings.ToLower(reason), "permission denied") && !strings.Contains(reason, "could not start")
}

// logs advises where to read the output. For a registered process, this is the output of its instance.
func (w *answer) logs(s *client.Service) {
	if s.Announced {
		w.advise("read the output of its instance: muster logs %s", s.InstanceID)
		return
	}
	w.advise("read its output: muster logs %s", s.ID)
}

// stoppedBecause explains why a service is stopped as intended.
func stoppedBecause(s *client.Service) string {
	switch {
	case s.StatusReason != "":
		return s.StatusReason
	case s.Desired == muster.WantStopped:
		return "it was stopped; the changes below show by whom"
	case s.ExitCode != nil:
		return fmt.Sprintf("its process exited with status %d", *s.ExitCode)
	}
	return orNothing("")
}

func orNothing(reason string) string {
	if reason == "" {
		return "no reason given"
	}
	return reason
}

// noNodePort begins the reason that an agent reports for a service whose node port it cannot forward.
const noNodePort = "its node port is not available"

// runs explains the health of a running service by its node port and its checks.
func (w *answer) runs(s *client.Service) {
	if reason := serviceReason(s); strings.HasPrefix(reason, noNodePort) {
		w.because("%s", reason)
		w.advise("correct the cause on its node, which keeps retrying")
		w.advise("or remove it, and deploy it with another --publish: muster service remove %s", s.ID)
	}
	found := map[string]muster.CheckResult{}
	for _, r := range s.CheckResults {
		found[r.Name] = r
	}
	for _, c := range s.Checks {
		if r, ok := found[c.Name]; !ok || r.Status != muster.CheckOK {
			w.check(s, c, r)
		}
	}
	switch {
	case s.Health == muster.HealthOK:
		w.Well = true
		w.because("its process runs, and all of its checks are OK")
		if s.Withheld {
			w.because("it is not in the discovery feed, so load balancers do not get it: %s", s.NotRegisteredBecause)
		}
	case len(w.Because) == 0:
		w.because("%s", orNothing(serviceReason(s)))
		w.logs(s)
	}
}

// check adds the result of a failing check and how to investigate it.
func (w *answer) check(s *client.Service, c muster.Check, r muster.CheckResult) {
	what := checkText(c, s.Port)
	if r.At == nil && r.Status != muster.CheckCritical {
		w.because("its check %s (%s) has no result yet; it runs every %s", c.Name, what, span(c.Interval))
		w.advise("follow its progress: muster watch --service %s", s.ID)
		return
	}
	text := fmt.Sprintf("its check %s (%s) is %s", c.Name, what, r.Status)
	if r.Since != nil {
		text += " for " + ago(time.Now(), *r.Since)
	}
	if last := lastLines(r.Output); last != "" {
		text += ", and says:\n" + last
	}
	w.because("%s", text)
	w.logs(s)
	switch c.Kind {
	case muster.ExecCheck:
		w.advise("run the check yourself: muster exec %s -- %s", s.ID, words(c.Command))
	case muster.TTLCheck:
		w.advise("report its status within the interval: muster service check %s %s ok", s.ID, c.Name)
	}
}
