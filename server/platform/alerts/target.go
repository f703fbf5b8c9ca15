package alerts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
)

const (
	maxTargets  = 64
	maxURLBytes = 4096
)

var errNoSender = errors.New("this server cannot send alerts")

// target is the part of a target that is not secret.
type target struct {
	Name           string        `json:"name"`
	UID            string        `json:"uid"` // a later target of the same name has another
	Service        string        `json:"service"`
	After          time.Duration `json:"after"`
	HeartbeatEvery time.Duration `json:"heartbeatEvery,omitempty"`
	Project        string        `json:"project,omitempty"` // in lower case
	Labels         model.Map     `json:"labels,omitempty"`
}

func (t *target) isHeartbeat() bool { return t.HeartbeatEvery > 0 }

func (t *target) ownsMessage(key string) bool { return strings.HasPrefix(key, t.UID) }

// address is empty for a target that is not stored yet.
func (t *target) address(v View) (a notify.Address) {
	if row := targets.Row(v, t.Name); row != nil {
		_ = json.Unmarshal(row.Sealed, &a) // sending to an empty address fails
	}
	return a
}

// sendMessage makes one attempt. A target of heartbeats gets one in place of m.
func (r *Area) sendMessage(ctx context.Context, t *target, to notify.Address, m *notify.Message) error {
	if r.deps.AlertSender == nil {
		return errNoSender
	}
	if base.IsDrill(r.core.View()) {
		return errors.New("this cluster is a drill, and sends no alerts or heartbeats")
	}
	if t.isHeartbeat() {
		return r.deps.AlertSender.SendHeartbeat(ctx, to)
	}
	return r.deps.AlertSender.Send(ctx, to, m)
}

func allTargets(v View) []*target { return targets.ListUnder(v, "") }

func withoutHeartbeats(all []*target) []*target {
	return slices.DeleteFunc(slices.Clone(all), (*target).isHeartbeat)
}

// checkName does not quote the name, which may be a URL in the wrong place.
func checkName(name string) error {
	if model.CheckName("name", name) != nil || len(name) > model.MaxAppNameBytes || base.HasDot(name) {
		return model.InvalidField("name", "use 1 to %d letters, digits, hyphens and underscores", model.MaxAppNameBytes)
	}
	return nil
}

func findTarget(v View, name string) (*target, error) {
	if t := targets.Get(v, name); t != nil {
		return t, nil
	}
	if err := checkName(name); err != nil {
		return nil, err
	}
	return nil, model.Errorf(model.NotFound, "there is no target %q: see muster alert list", name)
}

// checkInput returns the scheme of a valid input.
func (r *Area) checkInput(in model.AddAlertTargetInput) (string, error) {
	err := cmp.Or(checkName(in.Name), model.CheckText("url", in.URL, maxURLBytes),
		model.CheckAlertAfter("after", in.After), model.CheckMap("labels", in.Labels), model.CheckAcknowledge(in.Acknowledge))
	if project := base.ValueOrZero(in.Project); project != "" {
		err = cmp.Or(err, model.CheckProjectName("project", model.ProjectName(project)))
	}
	if err != nil {
		return "", err
	}
	if d := in.HeartbeatEvery; d != nil && (*d < time.Second || *d > 24*time.Hour) {
		return "", model.InvalidField("heartbeatEvery", "%s is not between 1s and 24h", *d)
	}
	if r.deps.AlertSender == nil {
		return "", model.Errorf(model.Conflict, "%s", errNoSender)
	}
	scheme, err := r.deps.AlertSender.Check(in.URL)
	if err != nil {
		return "", model.InvalidField("url", "%s", err)
	}
	return scheme, nil
}

// mergeInput returns the target after a valid input.
func mergeInput(v View, in model.AddAlertTargetInput, scheme string) (*target, error) {
	before := targets.Get(v, in.Name)
	t := new(*cmp.Or(before, &target{Name: in.Name, UID: newID(), After: model.DefaultAlertAfter}))
	t.Service = scheme
	t.After = *cmp.Or(in.After, &t.After)
	t.HeartbeatEvery = *cmp.Or(in.HeartbeatEvery, &t.HeartbeatEvery)
	t.Project = model.ProjectName(*cmp.Or(in.Project, &t.Project))
	if in.Labels != nil {
		t.Labels = in.Labels.Clone()
	}
	switch {
	case before == nil && len(allTargets(v)) >= maxTargets:
		return nil, model.Errorf(model.Limit, "a cluster has at most %d targets: remove one", maxTargets)
	case before != nil && !in.Replace:
		return nil, model.Errorf(model.Conflict, "the target %s exists: use another name, or --replace", in.Name).
			WithConsent(model.ReplaceConsent("the alert target " + in.Name))
	case before != nil && before.isHeartbeat() != t.isHeartbeat():
		return nil, model.Errorf(model.Conflict, "the target %s gets alerts: give the heartbeat another name", in.Name)
	case t.isHeartbeat() && !notify.IsHTTP(scheme):
		return nil, model.InvalidField("url", "a heartbeat needs an http or https URL")
	case t.isHeartbeat() && in.After != nil:
		return nil, model.InvalidField("after", "a heartbeat target gets no alerts; omit it")
	case t.isHeartbeat() && !t.isDefault():
		return nil, model.InvalidField("heartbeatEvery", "a heartbeat target gets no alerts; omit its project and labels")
	}
	return t, nil
}

// AddTarget stores a target, and sends nothing. CONFLICT: the name is taken; LIMIT: there are too many.
func (r *Area) AddTarget(ctx context.Context, in model.AddAlertTargetInput) (*model.AddAlertTargetPayload, error) {
	scheme, err := r.checkInput(in)
	if err = cmp.Or(base.RequireAllNodes(ctx), err); err != nil {
		return nil, err
	}
	var t *target
	var newKey string
	revision, err := r.core.Mutate(ctx, func(v View, w *Writes) (err error) {
		if t, err = mergeInput(v, in, scheme); err != nil {
			return err
		}
		if err := r.core.RequireFormat(base.FormatTeams, "the selector of a target"); err != nil && !t.isDefault() {
			return err
		}
		requireRouting(v, w, in.Acknowledge, append(targetsExcept(v, t.Name), t))
		address := notify.Address{URL: in.URL}
		if notify.IsHTTP(scheme) {
			address.SigningKey = t.address(v).SigningKey
		}
		if notify.IsHTTP(scheme) && !t.isHeartbeat() && address.SigningKey == "" {
			newKey = notify.NewSigningKey()
			address.SigningKey = newKey
		}
		sealed, _ := json.Marshal(address) // cannot fail for strings
		return targets.Put(w, t.Name, t, sealed, "its URL was set")
	})
	if err != nil {
		return nil, err
	}
	r.retryNow(t)
	described := r.describeTarget(r.core.View(), t)
	return &model.AddAlertTargetPayload{Target: described, SigningKey: newKey, Revision: revision}, nil
}

func targetsExcept(v View, name string) []*target {
	return slices.DeleteFunc(allTargets(v), func(t *target) bool { return t.Name == name })
}

// requireRouting refuses a change that leaves only targets with selectors, unless the caller has accepted that.
func requireRouting(v View, w *Writes, acknowledge []string, after []*target) {
	risks := unroutedRisks(allTargets(v), after)
	base.RequireConsent(w, acknowledge, func() []model.Warning { return risks })
}

// RemoveTarget deletes a target with its waiting messages, and counts these.
func (r *Area) RemoveTarget(
	ctx context.Context, name string, acknowledge ...string,
) (discarded int, revision int64, err error) {
	if err := cmp.Or(base.RequireAllNodes(ctx), model.CheckAcknowledge(acknowledge)); err != nil {
		return 0, 0, err
	}
	var waiting []string
	revision, err = r.core.Mutate(ctx, func(v View, w *Writes) error {
		t, err := findTarget(v, name)
		if err != nil {
			return err
		}
		requireRouting(v, w, acknowledge, targetsExcept(v, name))
		targets.Delete(v, w, name, "removed")
		silences.Delete(v, w, "target/"+name, "its target was removed")
		waiting = slices.Collect(storedKeys(v, t))
		for _, key := range waiting {
			messages.Delete(v, w, key, "its target was removed")
		}
		return nil
	})
	if err != nil {
		return 0, 0, err
	}
	return len(waiting), revision, nil
}

// TestTarget sends a test message, and returns why it was not accepted, or "".
func (r *Area) TestTarget(ctx context.Context, name string) (problem string, err error) {
	v := r.core.View()
	t, err := findTarget(v, name)
	if err = cmp.Or(base.RequireAllNodes(ctx), err); err != nil {
		return "", err
	}
	m := testMessage(v, t, r.now())
	var attempts sync.WaitGroup
	r.mu.Lock()
	links := r.linksOf(t)
	results := make([]error, len(links))
	for k, l := range links {
		to := l.address
		attempts.Go(func() { results[k] = r.sendMessage(ctx, t, to, m) })
	}
	r.mu.Unlock()
	attempts.Wait()
	if err := errors.Join(results...); err != nil && ctx.Err() != nil {
		return err.Error(), nil
	}
	return r.recordTest(links, results), nil
}

// recordTest shows the failures of a test until the next delivery, and ends the pauses of the other recipients.
func (r *Area) recordTest(links []*link, results []error) (problem string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, l := range links {
		if results[k] != nil {
			l.problem = results[k].Error()
		} else {
			l.markWorking(r.now())
			l.next = time.Time{}
		}
	}
	controller.Wake(r.wake)
	return describeProblems(links)
}
