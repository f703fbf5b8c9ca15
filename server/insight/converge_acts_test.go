package insight_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// randomActs changes a cluster as its users and its failures do. The server may refuse any act.
type randomActs struct {
	*appCluster
	random *rand.Rand
}

func pick[T any](random *rand.Rand, choices ...T) (chosen T) {
	if len(choices) > 0 {
		chosen = choices[random.IntN(len(choices))]
	}
	return chosen
}

// newRandomActs returns three nodes with the persistent instance dev (i-1) and its service api (svc-1), the instance
// box with another api, the external service db (svc-3), and the project shop with a backup.
func newRandomActs(t *testing.T, random *rand.Rand) *randomActs {
	a := &randomActs{appCluster: newAppCluster(t, "n1", "n2", "n3"), random: random}
	const generateKey, replace = "", false
	fixture.NoError(t, fixture.ErrOf3(a.registry.Backups.SetVolumeBackupKey(fixture.Ctx, generateKey, replace)))
	for _, name := range []string{"dev", "box"} {
		launch := fixture.Launch(model.Nano)
		launch.Name, launch.NodeID, launch.Persistent = name, new("n1"), name == "dev"
		instance := a.Launch(t, launch)
		a.Advance(2 * time.Second)
		fixture.NoError(t, a.registerIn(instance.ID, "api"))
	}
	fixture.NoError(t, a.registerExternal("db"))
	fixture.NoError(t, a.applyShop())
	a.Advance(10 * time.Second)
	fixture.NoError(t, fixture.ErrOf(a.registry.Backups.BackUpProject(fixture.Ctx, "shop")))
	a.Advance(5 * time.Second)
	return a
}

// byName returns the acts. Renaming one changes the random choices of each seed.
func (a *randomActs) byName(t *testing.T) map[string]func() error {
	ctx, errOf := fixture.Ctx, func(_ any, _ int64, err error) error { return err }
	return map[string]func() error{
		"cordon":       func() error { return errOf(a.Fleet.CordonNode(ctx, a.pickNode(), "")) },
		"uncordon":     func() error { return errOf(a.Fleet.UncordonNode(ctx, a.pickNode())) },
		"label a node": func() error { return errOf(a.Fleet.LabelNode(ctx, a.pickLabels(a.pickNode()))) },
		"silence":      a.toggleSilence,
		"replace":      a.replaceNode,
		"return":       a.returnNode,
		"forget":       func() error { return errOf(a.Fleet.ForgetNode(ctx, a.pickNode())) },

		"launch":    a.launch,
		"stop":      func() error { return errOf(a.Fleet.StopInstance(ctx, a.pickInstance())) },
		"start":     func() error { return errOf(a.Fleet.StartInstance(ctx, a.pickInstance())) },
		"restart":   func() error { return errOf(a.Fleet.RestartInstance(ctx, a.pickInstance())) },
		"terminate": a.terminate,
		"label":     func() error { return errOf(a.Fleet.LabelInstance(ctx, a.pickLabels(string(a.pickInstance())))) },
		"crash":     a.crash,
		"rename": func() error {
			a.RenameByNodeReport(t, "found", "box")
			return nil
		},
		"resize": func() error {
			size := pick(a.random, model.Nano, model.Small)
			return errOf(a.Fleet.UpdateInstance(ctx, model.UpdateInstanceInput{ID: a.pickInstance(), Type: size}))
		},
		"move": func() error {
			return errOf(a.registry.Moves.StartInstance(ctx, model.MoveInstanceInput{ID: "dev", To: a.pickNode()}))
		},

		"register":          func() error { return a.registerIn(a.pickInstance(), pick(a.random, "api", "db")) },
		"register in dev":   func() error { return a.registerIn("dev", pick(a.random, "api", "db")) },
		"register external": func() error { return a.registerExternal(pick(a.random, "api", "db")) },
		"remove":            func() error { return errOf(a.RemoveService(ctx, a.pickService())) },
		"change health":     a.changeHealth,
		"expire": func() error {
			a.ExpireLease(t, a.pickService())
			return nil
		},
		"list elsewhere": func() error {
			node := pick(a.random, a.pickNode(), a.pickNode(), "")
			return errOf(a.UpdateService(ctx, model.UpdateServiceInput{ID: a.pickExternalService(), NodeID: &node}))
		},
		"label a service": func() error {
			input := model.UpdateServiceInput{ID: a.pickService(), SetLabels: a.pickLabels("").Set}
			return errOf(a.UpdateService(ctx, input))
		},
		"maintain": func() error {
			input := model.SetMaintenanceInput{ServiceID: a.pickService(), End: a.random.IntN(2) == 0}
			return fixture.ErrOf(a.SetMaintenance(ctx, input))
		},

		"apply":        a.applyShop,
		"deploy":       a.deployWebApp,
		"test restore": func() error { return errOf(a.registry.TestRestores.VerifyVolumeBackup(ctx, "rows")) },
	}
}

func (a *randomActs) deployWebApp() error {
	input := fixture.WebApp(a.random.IntN(3))
	input.Labels = a.pickLabels("").Set
	return fixture.ErrOf(a.registry.Apps.DeployApp(fixture.Ctx, input))
}

func (a *randomActs) pickNode() string { return pick(a.random, "n1", "n1", "n2", "n3") }

func (a *randomActs) pickInstance() model.InstanceID {
	ids := []model.InstanceID{"dev"}
	for instance := range a.View().Instances() {
		if instance.Root == nil && instance.Status != model.Terminated {
			ids = append(ids, instance.ID)
		}
	}
	return pick(a.random, ids...)
}

func (a *randomActs) pickService() model.ServiceID {
	live := state.Where(a.View().Services(), func(service *model.Service) bool { return !service.Gone() })
	return pick(a.random, append(slices.Collect(live), &model.Service{ID: "none"})...).ID
}

func (a *randomActs) pickExternalService() model.ServiceID {
	return pick(a.random, append(slices.Collect(state.ExternalServices(a.View())), &model.Service{ID: "none"})...).ID
}

func (a *randomActs) pickLabels(id string) model.LabelInput {
	return model.LabelInput{ID: id, Set: model.Map{"zone": pick(a.random, "a", "b")}}
}

func (a *randomActs) toggleSilence() error {
	if node := a.View().LiveNode(a.pickNode()); node != nil {
		wasSilent := a.Silent[node.UID]
		clear(a.Silent)
		a.Silent[node.UID] = !wasSilent
	}
	return nil
}

// replaceNode gives the name of a node to another machine.
func (a *randomActs) replaceNode() error {
	name := a.pickNode()
	if a.View().LiveNode(name) != nil && a.random.IntN(2) == 0 {
		if _, _, err := a.Fleet.RemoveNode(fixture.Ctx, name, model.WarnNodeInUse); err != nil {
			return err
		}
	}
	return a.RegisterNode(name)
}

// returnNode lets a pruned node register again.
func (a *randomActs) returnNode() error {
	for k, machine := range a.Machines {
		if node := a.View().NodeByUID(machine.UID); node != nil && node.Status == model.Pruned {
			registered, err := a.NodeSync.RegisterNode(fixture.Ctx, fixture.SameNodeInput(node))
			if err == nil {
				a.Machines[k] = registered.Node
				delete(a.Silent, node.UID)
			}
			return err
		}
	}
	clear(a.Silent)
	return nil
}

func (a *randomActs) launch() error {
	input := fixture.Launch(pick(a.random, model.Nano, model.Small))
	input.Name = pick(a.random, "box", "found", "")
	input.NodeID = pick(a.random, nil, new(a.pickNode()))
	input.Queue = true
	instance, _, err := a.Fleet.LaunchInstance(fixture.Ctx, input)
	if err != nil {
		return err
	}
	return a.registerIn(instance.ID, "api")
}

// terminate mostly spares dev, because no other instance can move.
func (a *randomActs) terminate() error {
	id := a.pickInstance()
	if id == "dev" {
		id = a.pickInstance()
	}
	return fixture.ErrOf3(a.Fleet.TerminateInstance(fixture.Ctx, id))
}

func (a *randomActs) crash() error {
	a.CrashInstance(a.pickInstance())
	return nil
}

// registerIn registers a service with an entry that others may share.
func (a *randomActs) registerIn(instance model.InstanceID, name string) error {
	entry := model.RegistrationSpec{Cluster: "prod", Protocol: "http", Port: new(80)}
	entry.Address = pick(a.random, "", "127.0.0.9")
	return fixture.ErrOf3(a.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		InstanceID:         instance,
		Name:               name,
		Port:               1000 + a.random.IntN(1000),
		RegisterWhenStable: []model.RegistrationSpec{entry},
		Labels:             model.Map{"zone": "a"},
	}))
}

func (a *randomActs) registerExternal(name string) error {
	return fixture.ErrOf3(a.RegisterService(fixture.Ctx, model.RegisterServiceInput{
		Name:    name,
		Address: "127.0.0.1",
		Port:    1000 + a.random.IntN(1000),
		NodeID:  a.pickNode(),
		Labels:  model.Map{"zone": "a"},
		Checks:  []model.Check{{Name: "alive", Kind: model.TTLCheck, Interval: 30 * time.Minute}},
	}))
}

func (a *randomActs) changeHealth() error {
	id := a.pickService()
	if service := a.Service(id); service != nil && service.External != nil {
		status := pick(a.random, model.CheckOK, model.CheckWarning, model.CheckCritical)
		report := model.ReportCheckInput{ServiceID: id, Check: "alive", Status: status}
		return fixture.ErrOf(a.ReportCheck(fixture.Ctx, report))
	}
	a.ReportedHealth[id] = pick(a.random, model.HealthOK, model.HealthWarning, model.HealthBad)
	return nil
}

func (a *randomActs) applyShop() error {
	webCommand := fmt.Sprint("web", a.random.IntN(100))
	return fixture.ErrOf3(a.registry.Versions.Apply(fixture.Ctx, shopProject(webCommand)))
}
