package simulation_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/muster-cloud/muster/internal/test/script"
	"github.com/muster-cloud/muster/model"
)

func nodeExpectations() map[string]expectation {
	return map[string]expectation{
		"cordon":         ifServing((*world).expectCordon),
		"uncordon":       (*world).expectUncordon,
		"drain":          ifCurrent((*world).expectDrain),
		"drain-data":     ifCurrent((*world).expectDrainWithData),
		"return":         (*world).expectReturn,
		"evict":          ifCurrent((*world).expectEviction),
		"remove-node":    (*world).expectNodeRemoval,
		"forget-node":    (*world).expectNodeReturn,
		"register":       ifServing((*world).expectRegistration),
		"register-later": ifServing((*world).expectRegistration),
		"kill-agent":     ifServing((*world).expectRegistration),
	}
}

func (h *host) isSchedulable(wanted bool) goal {
	return func() error {
		n := h.w.view().LiveNode(h.name)
		return want(n != nil && n.Status == model.Healthy && n.Schedulable == wanted, "the node is %+v", n)
	}
}

func (w *world) expectCordon(p *project, variant string) goal {
	return allOf(w.chooseHost(p, variant).isSchedulable(false), w.keepsPrograms(p))
}

func (w *world) expectUncordon(p *project, variant string) goal {
	h := w.chooseHost(p, variant)
	if !h.works() || !w.observe(p).serves() {
		return nil
	}
	return h.isSchedulable(true)
}

// expectDrain wants the replicas without volumes on other nodes, while the project serves.
func (w *world) expectDrain(p *project, variant string) goal {
	if len(w.hosts) == 1 {
		return nil
	}
	h := w.chooseHost(p, variant)
	hasLeft := func(r *program) bool { return r.host != h || len(r.machine.Volumes) > 0 }
	return allOf(h.isSchedulable(false), w.expectSameBuilds(p, ""), w.eachReplica(p, "another node", hasLeft))
}

func (w *world) expectDrainWithData(p *project, variant string) goal {
	isUnclear := func(p *project) bool { return !p.isAbsent && !(w.isUndisturbed(p) && w.isCurrent(p)) }
	hasOtherProjects := w.wiki.home != nil || w.portal.app != nil // a path cannot move, and portal may be paused
	if len(w.hosts) == 1 || hasOtherProjects || slices.ContainsFunc(w.projects, isUnclear) {
		return nil
	}
	h := w.chooseHost(p, variant)
	return allOf(w.expectSameBuilds(p, ""), func() error {
		d := w.view().LiveNode(h.name).Drain
		isDone := d != nil && d.Done != nil && d.DataFailure == ""
		return want(isDone && len(h.list()) == 0, "the drain is %+v, with %d containers left", d, len(h.list()))
	})
}

// expectReturn applies before a recovery and after its end.
func (w *world) expectReturn(p *project, _ string) goal {
	if p.lostAs == nil || !p.lostAs.database.host.isLost() {
		return nil
	}
	if w.observe(p).database == nil {
		return w.continuesAfterReturn(p, true)
	}
	return allOf(w.continuesAfterReturn(p, false), w.hasProblem("NEWER_DATA_KEPT"))
}

// expectReturnDuringRecovery wants a recovery to end before its switch, unless the person has chosen a backup.
func (w *world) expectReturnDuringRecovery(step script.Step, interrupted *demand) goal {
	p := w.project(step.Project)
	if p.lostAs == nil || interrupted.step.Operation != "recover" {
		return nil
	}
	if step.At == "restore:FETCH" && step.Variant == "during-download" {
		return w.continuesAfterReturn(p, interrupted.step.Variant != "oldest")
	}
	if step.At == "restore:RENAME" {
		return allOf(w.continuesAfterReturn(p, false), w.hasProblem("NEWER_DATA_KEPT"))
	}
	return nil
}

// continuesAfterReturn is the goal that the database runs on the machine that was lost, or else that this keeps its
// data aside.
func (w *world) continuesAfterReturn(p *project, stays bool) goal {
	before := *p.lostAs
	home := before.database.host
	g := allOf(w.keepsBuilds(p, before), func() error {
		now := w.observe(p).database
		return want(home.works() && now != nil && (now.host == home) == stays, "the database is %v", now)
	})
	if stays {
		return g
	}
	return allOf(g, func() error {
		kept, _ := filepath.Glob(home.path(p.volume() + ".kept-*"))
		hasLastWrite := func(dir string) bool { return parseRecord(rowsIn(dir)).write >= before.data.write }
		return want(slices.ContainsFunc(kept, hasLastWrite), "%s keeps no volume with %q", home.name, before.data)
	})
}

func (w *world) expectEviction(p *project, variant string) goal {
	h := w.chooseHost(p, variant)
	if len(w.hosts) == 1 {
		return nil
	}
	database, deadline := w.observe(p).database, time.Now().Add(evictionDeadline)
	return func() error {
		all := w.running(p.name)
		if !slices.Contains(all, database) && database.endedAt.Before(deadline) {
			return fmt.Errorf("%s was stopped before the deadline", database)
		}
		return want(!slices.ContainsFunc(all, func(r *program) bool { return r.host == h }), "%v run", all)
	}
}

// expectNodeRemoval applies to an empty node.
func (w *world) expectNodeRemoval(p *project, variant string) goal {
	h := w.chooseHost(p, variant)
	isBusy := slices.ContainsFunc(w.projects, func(p *project) bool { return !w.isAtRest(p) })
	if !w.isServing(p) || len(h.list()) > 0 || isBusy {
		return nil
	}
	return allOf(w.keepsPrograms(p), func() error { return want(w.view().LiveNode(h.name) == nil, "the node is live") })
}

// expectNodeReturn wants the machine of a removed node to join again once that is forgotten.
func (w *world) expectNodeReturn(p *project, variant string) goal {
	h := w.chooseHost(p, variant)
	nodes := slices.Collect(w.view().NodesNamed(model.NodeID(h.name)))
	if h.isLost() || len(h.list()) > 0 || len(nodes) != 1 || nodes[0].Status != model.Removed {
		return nil
	}
	return h.isSchedulable(true)
}

// expectRegistration wants the agent to register again as the same node.
func (w *world) expectRegistration(p *project, variant string) goal {
	h := w.chooseHost(p, variant)
	before, uid := h.registrations.Load(), w.view().LiveNode(h.name).UID
	return allOf(w.keepsPrograms(p), func() error {
		isBack := h.registrations.Load() > before && h.works() && w.view().LiveNode(h.name).UID == uid
		return want(isBack, "%s has not registered again as %s", h.name, uid)
	})
}
