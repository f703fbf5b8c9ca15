package simulation_test

import (
	"context"
	"fmt"
	"time"

	"github.com/muster-cloud/muster/model"
)

// someTeam returns the labels that operators give to services, and by which operators and boards select them.
func someTeam(r *random) model.Map { return model.Map{"team": pick(r, []string{"red", "red", "blue"})} }

// labelService gives a service to a team, or takes its labels away.
func (o *operator) labelService(ctx context.Context) {
	labels := pick(o.random, []model.Map{someTeam(o.random), someTeam(o.random), {}})
	o.service(ctx, "label service", func(ctx context.Context, l *serverRun, id model.ServiceID) (*model.Service, int64, error) {
		return l.UpdateService(ctx, model.UpdateServiceInput{ID: id, Labels: labels})
	})
}

// selection is what a request about several services names, and the risks that it accepts.
type selection struct {
	ids         []model.ServiceID
	selector    model.Map
	acknowledge []string
	// keepsServices reports that the request also applies to services that the selector matched earlier.
	keepsServices bool
}

func (o *operator) aSelection() (chosen selection) {
	if o.random.chance(0.7) {
		chosen.selector = someTeam(o.random)
	} else {
		chosen.ids = []model.ServiceID{o.aService(), o.aService()}
	}
	if o.random.chance(0.7) {
		chosen.acknowledge = []string{model.WarnFeedNameEmptied, model.WarnInstanceTerminated}
	}
	return chosen
}

func (o *operator) maintainSeveral(ctx context.Context) {
	in := pick(o.random, []model.SetMaintenanceInput{
		{}, {Duration: new(20 * time.Second)}, {End: true}, {StartsAt: new(time.Now().Add(10 * time.Second))},
	})
	chosen := o.aSelection()
	if o.random.chance(0.3) {
		chosen, in.NodeID = selection{}, pick(o.random, o.c.nodes).name
	}
	chosen.keepsServices = true
	in.ServiceIDs, in.Selector, in.Acknowledge = chosen.ids, chosen.selector, chosen.acknowledge
	o.changeSeveral(ctx, "maintain several", chosen, func(ctx context.Context, l *serverRun) ([]*model.Service, int64, error) {
		result, err := l.SetMaintenance(ctx, in)
		if err != nil {
			return nil, 0, err
		}
		return result.Services, result.Revision, nil
	})
}

func (o *operator) removeSeveral(ctx context.Context) {
	chosen := o.aSelection()
	in := model.RemoveServicesInput{IDs: chosen.ids, Selector: chosen.selector, Acknowledge: chosen.acknowledge}
	o.changeSeveral(ctx, "remove several", chosen, func(ctx context.Context, l *serverRun) ([]*model.Service, int64, error) {
		result, err := l.RemoveServices(ctx, in)
		if err != nil {
			return nil, 0, err
		}
		return result.Services, result.Revision, nil
	})
}

// pools is the number of values that the label pool has among the instances of operators.
const pools = 4

// terminateSeveral terminates a pool, or two named instances. No answer may have a protected instance or a replica.
func (o *operator) terminateSeveral(ctx context.Context) {
	const what = "terminate several"
	in := model.TerminateInstancesInput{IDs: []model.InstanceID{o.anInstance(), o.anInstance()}}
	if o.random.chance(0.5) {
		in = model.TerminateInstancesInput{Selector: model.Map{"pool": fmt.Sprint(o.random.below(pools))}}
	}
	if o.random.chance(0.7) {
		in.Acknowledge = []string{model.WarnFeedNameEmptied, model.WarnInstanceTerminated}
	}
	out, ok := retry(ctx, o, what, []model.Code{model.NotFound, model.Conflict},
		func(ctx context.Context, l *serverRun) ([]*model.Instance, int64, error) {
			result, err := l.Fleet.TerminateInstances(ctx, in)
			if err != nil {
				return nil, 0, err
			}
			return result.Instances, result.Revision, nil
		})
	if !ok {
		return
	}
	for _, instance := range out.object {
		o.c.note("%s: %s: %s is %s", o.name, what, instance.ID, instance.Status)
		isSpared := instance.OwnerPath() != "" || instance.Protected && instance.Status != model.Terminated
		isSpared = isSpared || in.Selector != nil && instance.Project != "" // a team's
		lacksConsent := in.Selector != nil && !instance.Ephemeral && in.Acknowledge == nil
		if isSpared || lacksConsent || !instance.Labels.Matches(in.Selector) {
			o.c.fault("%s: %s has terminated %s", what, encoded(in), encoded(instance))
		}
		o.c.changeLog.recordAnswer(what, string(instance.ID), instance.Revision, instance)
	}
}

// changeSeveral sends a request about several services. A selector must have matched each service of the answer, and
// the change log must have each as it was answered.
func (o *operator) changeSeveral(
	ctx context.Context, what string, chosen selection,
	do func(context.Context, *serverRun) ([]*model.Service, int64, error),
) {
	out, ok := retry(ctx, o, what, []model.Code{model.NotFound, model.Conflict}, do)
	if !ok {
		return
	}
	for _, service := range out.object {
		o.c.note("%s: %s: %s is %s", o.name, what, service.ID, service.Status)
		isMatched := chosen.keepsServices || service.Labels.Matches(chosen.selector)
		if chosen.selector != nil && (service.Replica != nil || !isMatched) {
			o.c.fault("%s: the selector %v has matched %s", what, chosen.selector, encoded(service))
		}
		o.c.changeLog.recordAnswer(what, string(service.ID), service.Revision, service)
	}
}
