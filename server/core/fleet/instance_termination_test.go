package fleet_test

import (
	"fmt"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// runnerIn returns the launch of an ephemeral instance with the label pool.
func runnerIn(pool string) model.LaunchInstanceInput {
	input := fixture.Launch(model.Nano)
	input.Labels = model.Map{"pool": pool}
	input.Ephemeral = true
	return input
}

// machineIn is runnerIn for an instance that is not ephemeral.
func machineIn(pool string) model.LaunchInstanceInput {
	input := runnerIn(pool)
	input.Ephemeral = false
	return input
}

func idsOfInstances(instances []*model.Instance) (ids []model.InstanceID) {
	for _, instance := range instances {
		ids = append(ids, instance.ID)
	}
	return ids
}

func riskNames(warnings []model.Warning) (names []string) {
	for _, warning := range warnings {
		names = append(names, warning.Risk)
	}
	return names
}

// A selector terminates its matches in one commit. It leaves protected instances and replicas alone, and a repetition
// finds nothing left.
func TestTerminateInstances_SelectorSparesProtectedInstancesAndReplicas(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	first, second := server.Launch(t, runnerIn("ci")), server.Launch(t, runnerIn("ci"))
	otherPool := server.Launch(t, runnerIn("previews"))
	protectedInput := machineIn("ci")
	protectedInput.Protected = true
	protected := server.Launch(t, protectedInput)
	replica := giveToOwner(t, server, server.Launch(t, machineIn("ci")))
	input := model.TerminateInstancesInput{Selector: model.Map{"pool": "ci"}}
	head := server.View().Head()

	plan, err := server.Fleet.PlanTermination(fixture.Ctx, input)
	fixture.NoError(t, err)
	fixture.Equal(t, "planned instances", []model.InstanceID{first.ID, second.ID}, idsOfInstances(plan.Instances))
	fixture.Equal(t, "planned risks", nil, riskNames(plan.Warnings))
	fixture.Equal(t, "change log after the plan", head, server.View().Head())

	commits := server.Commits.Stats().Commits
	payload, err := server.Fleet.TerminateInstances(fixture.Ctx, input)
	fixture.NoError(t, err)
	fixture.Equal(t, "commits", commits+1, server.Commits.Stats().Commits)
	fixture.Equal(t, "terminated instances", idsOfInstances(plan.Instances), idsOfInstances(payload.Instances))
	fixture.WantStatus(t, server, first.ID, model.Terminating)
	fixture.WantStatus(t, server, second.ID, model.Terminating)
	for _, spared := range []*model.Instance{otherPool, protected, replica} {
		fixture.WantStatus(t, server, spared.ID, model.Provisioning)
	}

	payload, err = server.Fleet.TerminateInstances(fixture.Ctx, input)
	fixture.NoError(t, err)
	fixture.Equal(t, "instances of the repetition", nil, idsOfInstances(payload.Instances))
}

// giveToOwner marks an instance as one that an owner has launched.
func giveToOwner(t *testing.T, server *fixture.Server, instance *model.Instance) *model.Instance {
	t.Helper()
	owned := instance.Clone()
	owned.AppPath = "web"
	fixture.Commit(t, server.ControlPlane, func(_ state.View, w *state.Writes) error {
		w.Instance(owned, "it belongs to web")
		return nil
	})
	return owned
}

// A match that is not ephemeral is a risk, and stops the whole request. An instance that the caller names is no risk.
func TestTerminateInstances_NeedsConsentForAMatchThatIsNotEphemeral(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	runner, machine := server.Launch(t, runnerIn("ci")), server.Launch(t, machineIn("ci"))
	input := model.TerminateInstancesInput{Selector: model.Map{"pool": "ci"}}
	wantRisks := []string{"INSTANCE_TERMINATED:" + string(machine.ID)}

	plan, err := server.Fleet.PlanTermination(fixture.Ctx, input)
	fixture.NoError(t, err)
	fixture.Equal(t, "planned risks", wantRisks, riskNames(plan.Warnings))
	_, err = server.Fleet.TerminateInstances(fixture.Ctx, input)
	fixture.Equal(t, "refused risks", wantRisks, riskNames(model.RisksOf(err)))
	fixture.WantStatus(t, server, runner.ID, model.Provisioning)

	input.Acknowledge = wantRisks
	_, err = server.Fleet.TerminateInstances(fixture.Ctx, input)
	fixture.NoError(t, err)
	fixture.WantStatus(t, server, machine.ID, model.Terminating)

	named := server.Launch(t, machineIn("ci")).ID
	payload, err := server.Fleet.TerminateInstances(fixture.Ctx, model.TerminateInstancesInput{
		IDs: []model.InstanceID{named, named},
	})
	fixture.NoError(t, err)
	fixture.Equal(t, "named instances", []model.InstanceID{named}, idsOfInstances(payload.Instances))
}

// The refusal of a large selection has one risk for all of its instances.
func TestTerminateInstances_SummarizesManyRisks(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	for range 21 {
		server.Launch(t, machineIn("ci"))
	}
	input := model.TerminateInstancesInput{Selector: model.Map{"pool": "ci"}}

	_, err := server.Fleet.TerminateInstances(fixture.Ctx, input)

	fixture.Equal(t, "risks", []string{model.WarnInstanceTerminated}, riskNames(model.RisksOf(err)))
	fixture.WantText(t, err, "21 instances")
}

// The request and its plan fail alike, and the instance i-1, which could be terminated, stays.
func TestTerminateInstances_RefusesAllIfOneIsRefused(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1"})
	plain := server.Launch(t, machineIn("ci")).ID
	protectedInput := machineIn("ci")
	protectedInput.Protected = true
	protected := server.Launch(t, protectedInput).ID
	replica := giveToOwner(t, server, server.Launch(t, machineIn("ci"))).ID
	type input = model.TerminateInstancesInput
	for _, test := range []struct {
		name     string
		input    input
		wantCode model.Code
	}{
		{"a protected instance", input{IDs: []model.InstanceID{plain, protected}}, model.Conflict},
		{"a replica", input{IDs: []model.InstanceID{plain, replica}}, model.Conflict},
		{"an unknown name", input{IDs: []model.InstanceID{plain, "typo"}}, model.NotFound},
		{"an empty selector", input{Selector: model.Map{}}, model.Invalid},
		{"ids and a selector", input{IDs: []model.InstanceID{plain}, Selector: model.Map{"pool": "ci"}}, model.Invalid},
		{"neither", input{}, model.Invalid},
	} {
		t.Run(test.name, func(t *testing.T) {
			fixture.WantCode(t, fixture.ErrOf(server.Fleet.PlanTermination(fixture.Ctx, test.input)), test.wantCode)
			fixture.WantCode(t, fixture.ErrOf(server.Fleet.TerminateInstances(fixture.Ctx, test.input)), test.wantCode)
			fixture.WantStatus(t, server, plain, model.Provisioning)
		})
	}
}

// The selector of a key for some nodes matches only the instances on those nodes.
func TestTerminateInstances_SelectorStaysInTheScopeOfTheKey(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	var runners []*model.Instance
	for number := range 2 {
		node := joinNode(t, server, nodeSpec{ID: fmt.Sprint("n", number+1), Features: model.Features()})
		input := runnerIn("ci")
		input.NodeID = new(string(node.ID))
		runners = append(runners, server.Launch(t, input))
	}
	limited := server.NewCaller("limited", model.Operator, &model.KeyScope{Nodes: []string{"n2"}})
	input := model.TerminateInstancesInput{Selector: model.Map{"pool": "ci"}}

	payload, err := server.Fleet.TerminateInstances(limited, input)

	fixture.NoError(t, err)
	fixture.Equal(t, "terminated instances", []model.InstanceID{runners[1].ID}, idsOfInstances(payload.Instances))
	fixture.WantStatus(t, server, runners[0].ID, model.Provisioning)
}
