package simulation_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/load"
	"github.com/muster-cloud/muster/internal/test/script"
	"github.com/muster-cloud/muster/model"
)

// TestPersistent plays scripts in which the requests about a persistent instance overlap with each other, with drains,
// and with killed and lost machines.
func TestPersistent(t *testing.T) {
	for _, seed := range seeds(load.Size(3, 16)) {
		if isFleetSeed(uint64(seed)) || nodesOfSeed(uint64(seed)) == 1 {
			continue
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			simulate(t, uint64(seed), persistentSteps(uint64(seed)))
		})
	}
}

// persistentSteps has a round of random steps before each kind of demand.
func persistentSteps(seed uint64) (steps script.Script) {
	d := newRandom(seed, "persistent")
	add := func(after time.Duration, name, variants string) {
		step := script.Step{After: after, Operation: name, Project: projectNames()[0]}
		if variants != "" {
			step.Variant = pick(d, strings.Fields(variants))
		}
		steps = append(steps, step)
	}
	pool := append(persistentOperations(), operation{name: "kill-server", weight: 3, variants: "0s 1s"})
	for name := range strings.FieldsSeq("drain evict uncordon kill-agent lose-result reboot lose") {
		pool = append(pool, operation{name: name, weight: operationNamed(name).weight, variants: "any"})
	}
	add(0, "system-launch", "")
	for demanded := range strings.FieldsSeq(operationNamed("system-demand").variants) {
		add(0, "system", "move restore clone")
		for range 1 + d.below(6) {
			after := pick(d, []time.Duration{0, 0, 0, time.Second, 45 * time.Second})
			if after == 0 {
				add(0, "system-await", operationNamed("system-await").variants)
			}
			op := pick(d, weigh(pool))
			add(after, op.name, op.variants)
		}
		add(0, "system-demand", demanded)
	}
	return steps
}

// reach waits for a goal, and reports it if that is in vain.
func (s *system) reach(after string, g goal) {
	s.w.await(func() []finding {
		if err := g(); err != nil {
			return []finding{{invariant: requestsSucceed, cause: after, text: err.Error()}}
		}
		return nil
	})
}

func (s *system) demand(mutation string, input fields, g goal) {
	if !s.w.hasFailed() {
		s.wantAccepted(mutation, s.send(mutation, input), g)
	}
}

func (s *system) wantAccepted(what string, result verdict, g goal) {
	if result == refused {
		s.w.report(finding{invariant: requestsSucceed, cause: what, text: fmt.Sprint("it is refused: ", s.w.refusal)})
	}
	s.reach(what, g)
}

func (s *system) isIdle() error {
	return want(s.firstOperation() == "", "%s does not end", s.firstOperation())
}

// runs wants the program and the services on the machine on which the server lists the instance as RUNNING.
func (s *system) runs() error {
	i, h := s.instance(), s.state().host
	if i.Status != model.Running || h != s.hostAfter(0) {
		return fmt.Errorf("%s is %s on %s: %s", i.Name, i.Status, s.hostAfter(0).name, i.StatusReason)
	}
	if domain := s.w.server().Seen(s.w.ctx).Host(systemHost); domain == nil || string(domain.AppID) != string(i.ID) {
		return fmt.Errorf("%s does not lead to %s", systemHost, i.ID)
	}
	got, _ := (&plainInstance{host: h, name: systemName}).observe()
	services := len(s.w.view().ServicesOf(i.ID))
	return cmp.Or(s.isIdle(), want(got.services == services, "%d of %d services run", got.services, services))
}

// backUp returns what a new backup has.
func (s *system) backUp() (saved string) {
	before := len(s.w.backupsOf(systemRoot))
	s.wantAccepted("backup", s.ask("backup"), func() error {
		all := s.w.backupsOf(systemRoot)
		if len(all) <= before {
			return errors.New("there is no new backup")
		}
		saved = all[len(all)-1].Files[rowsFile]
		return s.runs()
	})
	return saved
}

// settle repairs the machines. The instance then has to run without help, unless it was stopped or its data is lost.
func (s *system) settle() {
	w := s.w
	w.check()

	isLost := s.hostAfter(0).isLost()
	w.repairMachines()
	if isLost {
		s.wantAccepted("recover", s.ask("recover"), s.isIdle)
	}
	s.reach("the faults", s.isIdle)
	s.terminateClones()
	if s.mayStop || s.wasEvicted() {
		s.wantAccepted("start", s.ask("start"), s.runs)
	}
	s.reach("the faults", s.runs)
	w.edit(func() { s.mayRestore, s.mayStop, s.settledAt = false, false, w.changeLog.head() })
}

// wasEvicted reports whether a drain has ended or reached its deadline since the last demand.
func (s *system) wasEvicted() bool {
	return slices.ContainsFunc(s.w.changeLog.since(s.settledAt), func(c *model.Change) bool {
		return c.Node != nil && c.Node.Drain != nil && (c.Node.Drain.Stopping || c.Node.Drain.Done != nil)
	})
}

func (w *world) demandOfSystem(_ *project, variant string) {
	s := w.system
	if s == nil {
		return
	}
	if s.settle(); w.hasFailed() {
		return
	}
	s.checkMoments()
	defer s.checkMoments()
	switch variant {
	case "move":
		to := s.hostAfter(1)
		s.wantAccepted(variant, s.ask(variant), func() error {
			return cmp.Or(s.runs(), want(s.state().host == to, "it is not on %s", to.name))
		})
	case "clone":
		s.cloneDuring("move")
		s.cloneDuring("restore")
	case "attach":
		s.attachAndRestore()
	case "detach":
		s.detachAndAttach()
	case "hand-over":
		s.handOverAndBack()
	case "relaunch":
		s.terminate(systemName)
		input := launchInput()
		input["rootVolume"] = systemRoot
		delete(input, "volumes")
		s.demand("launchInstance", input, s.runs)
	default:
		s.returnToBackup(variant)
	}
}

// returnToBackup restores the instance, or loses its machine and recovers it. That machine then returns.
func (s *system) returnToBackup(variant string) {
	saved, h := s.backUp(), s.hostAfter(0)
	if variant == "recover" {
		h.off.Store(true)
		h.reboot(time.Second)
		s.reach("the loss", func() error {
			return want(s.w.view().NodeByUID(s.instance().NodeUID).Status != model.Healthy, "its node stays HEALTHY")
		})
	}
	s.wantAccepted(variant, s.ask(variant), func() error {
		return cmp.Or(s.runs(), want(s.state().found == saved, "it has started with %s, not %s",
			s.state().found, saved))
	})
	h.off.Store(false)
	s.reach("the return", func() error {
		isSetAside := h == s.hostAfter(0) || rowsIn(h.path(systemRoot)) == ""
		return cmp.Or(s.runs(), want(h.works() && isSetAside, "%s has not set its root aside", h.name))
	})
	s.w.edit(func() { s.mayRestore = false })
}

func (s *system) terminate(name string) {
	s.demand("terminateInstance", fields{"id": name}, func() error {
		isLeft := func(i *model.Instance) bool { return i.Status != model.Terminated }
		return want(!slices.ContainsFunc(slices.Collect(s.w.view().InstancesNamed(name)), isLeft), "%s is left", name)
	})
}
