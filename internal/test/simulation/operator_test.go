package simulation_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
)

// operator sends random requests, and repeats each until it is answered.
type operator struct {
	c        *cluster
	name     string
	link     *link
	random   *random
	requests int
	sent     []model.LaunchInstanceInput // that were answered
	made     map[string]model.InstanceID // by requestId
	deployed []model.DeployServiceInput  // that were answered
	services map[string]model.ServiceID  // by requestId
}

func (c *cluster) newOperator(k int) *operator {
	name := fmt.Sprintf("operator-%d", k)
	return &operator{c: c, name: name, link: c.newLink(name), random: newRandom(c.seed, name), made: map[string]model.InstanceID{}, services: map[string]model.ServiceID{}}
}

func (o *operator) changeSomeInstance(ctx context.Context) {
	switch o.random.below(20) {
	case 0, 1, 2, 3, 4, 5, 6:
		o.launch(ctx)
	case 7:
		o.again(ctx)
	case 8, 9, 10:
		o.instance(ctx, "start", func(ctx context.Context, l *serverRun, id model.InstanceID) (*model.Instance, int64, error) {
			return l.Fleet.StartInstance(ctx, id)
		})
	case 11, 12:
		o.instance(ctx, "stop", func(ctx context.Context, l *serverRun, id model.InstanceID) (*model.Instance, int64, error) {
			return l.Fleet.StopInstance(ctx, id)
		})
	case 15:
		o.rescue(ctx)
	case 16:
		o.update(ctx)
	case 17:
		o.terminateSeveral(ctx)
	case 13, 14:
		o.instance(ctx, "restart", func(ctx context.Context, l *serverRun, id model.InstanceID) (*model.Instance, int64, error) {
			return l.Fleet.RestartInstance(ctx, id)
		})
	default:
		o.instance(ctx, "terminate", terminate)
	}
}

// update resizes or protects an instance. Only one that idles gets a restart policy: the others would never settle.
func (o *operator) update(ctx context.Context) {
	size := pick(o.random, []model.InstanceType{model.Nano, model.Micro, model.Small})
	isProtected := o.random.chance(0.5)
	o.instance(ctx, "update", func(ctx context.Context, l *serverRun, id model.InstanceID) (*model.Instance, int64, error) {
		in := model.UpdateInstanceInput{ID: id, Type: size, Protected: &isProtected}
		switch i := l.View().Instance(id); {
		case i == nil:
		case i.Ephemeral:
			in.Protected = nil
		case len(i.Command) == 0 && i.BaseImage == "minimal":
			in.Restart = model.RestartAlways
		}
		return l.Fleet.UpdateInstance(ctx, in)
	})
}

func (o *operator) rescue(ctx context.Context) {
	o.instance(ctx, "rescue", func(ctx context.Context, l *serverRun, id model.InstanceID) (*model.Instance, int64, error) {
		return l.Fleet.RescueInstance(ctx, id)
	})
}

func (o *operator) changeSomeNode(ctx context.Context) {
	id := pick(o.random, o.c.nodes).name
	switch o.random.below(8) {
	case 0, 1:
		o.node(ctx, "cordon", func(ctx context.Context, l *serverRun) (*model.Node, int64, error) {
			return l.Fleet.CordonNode(ctx, id, "")
		})
	case 2, 3, 4:
		o.node(ctx, "uncordon", func(ctx context.Context, l *serverRun) (*model.Node, int64, error) {
			return l.Fleet.UncordonNode(ctx, id)
		})
	case 5:
		if o.random.chance(0.3) {
			o.node(ctx, "remove", func(ctx context.Context, l *serverRun) (*model.Node, int64, error) {
				return l.Fleet.RemoveNode(ctx, id, model.WarnNodeInUse)
			})
		}
	case 6:
		o.node(ctx, "forget", func(ctx context.Context, l *serverRun) (*model.Node, int64, error) {
			return l.Fleet.ForgetNode(ctx, id, model.WarnNodeInUse)
		})
	case 7:
		if o.random.chance(0.3) {
			o.release(ctx)
		}
	}
}

// reply is what a mutation answers.
type reply[T any] struct {
	object   T
	revision int64
}

// retry asks until there is an answer that says what happened. Codes are those
// that a caller can bring upon itself.
func retry[T any](ctx context.Context, o *operator, what string, codes []model.Code, do func(context.Context, *serverRun) (T, int64, error)) (reply[T], bool) {
	as := model.Principal{Name: o.name, Role: model.Operator}
	for range 8 {
		out, err := call(ctx, o.link, what, func(ctx context.Context, l *serverRun) (reply[T], error) {
			object, revision, err := do(model.WithPrincipal(ctx, as), l)
			if head := l.View().Head().Revision; err == nil && head < revision && !l.isDead() {
				o.c.fault("%s was answered with revision %d while %d is the newest that can be read", what, revision, head)
			}
			return reply[T]{object, revision}, err
		})
		switch {
		case err == nil:
			return out, true
		case slices.Contains(codes, model.CodeOf(err)):
			o.c.note("%s: %s: %s", o.name, what, model.CodeOf(err))
			return out, false
		case model.CodeOf(err) != model.Unavailable && !strings.Contains(err.Error(), errRejectedRow.Error()):
			o.c.fault("%s: %s: unexpected: %v", o.name, what, err)
			return out, false
		}
		if !sleep(ctx, o.random.span(0, 4*time.Second)) {
			break
		}
	}
	o.c.note("%s: %s: gave up", o.name, what)
	return reply[T]{}, false
}

func (o *operator) launch(ctx context.Context) {
	o.requests++
	in := model.LaunchInstanceInput{
		Type:      pick(o.random, []model.InstanceType{model.Nano, model.Nano, model.Micro, model.Micro, model.Small, model.Medium}),
		Image:     pick(o.random, []string{"minimal", "minimal", "other", "absent"}),
		Command:   pick(o.random, [][]string{nil, nil, nil, {"stubborn"}, {"exit", "0", "done"}, {"exit", "3", "oh"}, {"no such program"}}),
		Queue:     o.random.chance(0.4),
		RequestID: fmt.Sprintf("%s/%d", o.name, o.requests),
	}
	in.Labels = model.Map{"request": in.RequestID, "pool": fmt.Sprint(o.requests % pools)}
	if in.Image == "absent" && !in.Queue {
		in.Image = "minimal"
	}
	if in.Queue && o.random.chance(0.7) {
		timeout := o.random.span(time.Second, 5*time.Minute)
		in.QueueTimeout = &timeout
	}
	switch o.random.below(5) {
	case 0:
		in.NodeSelector = model.Map{"zone": pick(o.random, []string{"a", "b"})}
	case 1:
		in.NodeID = &pick(o.random, o.c.nodes).name
	}
	o.makeSomeEphemeral(&in)
	o.send(ctx, in)
}

// again repeats an earlier launch: it gives the same instance.
func (o *operator) again(ctx context.Context) {
	if len(o.sent) > 0 {
		o.send(ctx, pick(o.random, o.sent))
	}
}

func (o *operator) send(ctx context.Context, in model.LaunchInstanceInput) {
	out, ok := retry(ctx, o, "launch", []model.Code{model.NoCapacity, model.Limit, model.NotFound, model.Invalid}, // no node has the image now
		func(ctx context.Context, l *serverRun) (*model.Instance, int64, error) {
			return l.Fleet.LaunchInstance(ctx, in)
		})
	if !ok {
		return
	}
	i := out.object
	o.c.note("%s: %s is %s, %s", o.name, in.RequestID, i.ID, i.Status)
	if before, there := o.made[in.RequestID]; there && before != i.ID {
		o.c.fault("%s gave %s and then %s", in.RequestID, before, i.ID)
	}
	if _, there := o.made[in.RequestID]; !there {
		o.sent = append(o.sent, in)
	}
	o.made[in.RequestID] = i.ID
	o.c.changeLog.recordAnswer("launch", string(i.ID), i.Revision, i)
}

// anInstance is one that there is, or a made-up one.
func (o *operator) anInstance() model.InstanceID {
	ids := []model.InstanceID{"i-999999"}
	if l := o.c.serverRun.Load(); l != nil {
		for i := range l.View().Instances() {
			if i.Status != model.Terminated {
				ids = append(ids, i.ID, i.ID, i.ID)
			}
		}
	}
	return pick(o.random, ids)
}

func (o *operator) instance(ctx context.Context, what string, do func(context.Context, *serverRun, model.InstanceID) (*model.Instance, int64, error)) {
	o.one(ctx, o.anInstance(), what, do)
}

// mustAccept reports whether a request about an instance is valid for certain: an operator has launched it, and it runs.
func mustAccept(i *model.Instance, what string) bool {
	if i == nil || i.Labels["request"] == "" || i.Status != model.Running || i.Desired != model.WantRunning {
		return false
	}
	if i.Ephemeral && (what == "restart" || what == "rescue") {
		return false
	}
	return !i.Protected || !strings.HasPrefix(what, "terminate")
}

// one does something to an instance.
func (o *operator) one(ctx context.Context, id model.InstanceID, what string, do func(context.Context, *serverRun, model.InstanceID) (*model.Instance, int64, error)) {
	out, ok := retry(ctx, o, what, []model.Code{model.NotFound, model.Conflict, model.NoCapacity},
		func(ctx context.Context, l *serverRun) (*model.Instance, int64, error) {
			before := l.View().Instance(id)
			i, revision, err := do(ctx, l, id)
			isRefused := model.CodeOf(err) == model.Conflict || model.CodeOf(err) == model.NotFound
			if isRefused && mustAccept(before, what) && l.View().Instance(id) == before {
				o.c.fault("%s: %s of the running %s is refused: %v", o.name, what, id, err)
			}
			return i, revision, err
		})
	if ok {
		o.c.note("%s: %s %s: %s, generation %d", o.name, what, id, out.object.Status, out.object.Generation)
		o.c.changeLog.recordAnswer(what, string(id), out.object.Revision, out.object)
	}
}

func (o *operator) node(ctx context.Context, what string, do func(context.Context, *serverRun) (*model.Node, int64, error)) {
	out, ok := retry(ctx, o, what, []model.Code{model.NotFound, model.Conflict}, do)
	if ok {
		o.c.note("%s: %s %s", o.name, what, out.object.ID)
		o.c.changeLog.recordAnswer(what, string(out.object.UID), out.object.Revision, out.object)
	}
}

func (o *operator) release(ctx context.Context) {
	out, ok := retry(ctx, o, "release", []model.Code{model.Conflict},
		func(ctx context.Context, l *serverRun) (*model.Condition, int64, error) {
			return l.Heartbeats.ReleaseBrake(ctx, "")
		})
	if ok {
		o.c.note("%s: released the brake", o.name)
		o.c.changeLog.recordAnswer("release", string(out.object.Name), out.object.Revision, out.object)
	}
}
