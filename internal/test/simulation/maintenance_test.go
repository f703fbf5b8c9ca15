package simulation_test

import (
	"context"
	"slices"
	"time"

	"github.com/muster-cloud/muster/model"
)

// drawAnyHost chooses the host that the variant "any" means during the next step.
func (w *world) drawAnyHost() { w.anyHost = pick(w.injector.random, w.hosts) }

// chooseHost returns the host that a variant means: the home of the project's database, the next one, or any.
func (w *world) chooseHost(p *project, variant string) *host {
	if variant == "any" {
		return w.anyHost
	}
	k := 0
	if l := w.serverRun.Load(); l != nil {
		v := l.View()
		if o := v.VolumeRecord(p.volume()); o != nil && v.NodeByUID(o.Home) != nil {
			k = slices.Index(w.hosts, w.hostNamed(v.NodeByUID(o.Home).ID))
		}
	}
	if variant == "next" {
		k++
	}
	return w.hosts[k%len(w.hosts)]
}

func (w *world) askNode(h *host, mutation string) verdict {
	return w.send(request{mutation: mutation, input: fields{"id": h.name}})
}

func (w *world) cordon(p *project, variant string) { w.askNode(w.chooseHost(p, variant), "cordonNode") }

func (w *world) uncordon(p *project, variant string) {
	w.askNode(w.chooseHost(p, variant), "uncordonNode")
}

func (w *world) drain(p *project, variant string) { w.askNode(w.chooseHost(p, variant), "drainNode") }

func (w *world) drainWithData(p *project, variant string) {
	w.send(request{mutation: "drainNode", input: fields{"id": w.chooseHost(p, variant).name, "moveData": true}})
}

const evictionDeadline = 20 * time.Second

// evict drains with a deadline, after which the node stops what it still runs.
func (w *world) evict(p *project, variant string) {
	w.disturb()
	input := fields{"id": w.chooseHost(p, variant).name, "deadline": evictionDeadline.String()}
	w.send(request{mutation: "drainNode", input: input})
}

func (w *world) removeNode(p *project, variant string) { w.remove(w.chooseHost(p, variant)) }

func (w *world) remove(h *host) {
	w.disturb()
	input := fields{"id": h.name, "acknowledge": []string{model.WarnNodeInUse}}
	w.send(request{mutation: "removeNode", input: input, permits: mayAbandon})
}

func (w *world) forgetNode(p *project, variant string) {
	input := fields{"id": w.chooseHost(p, variant).name, "acknowledge": []string{model.WarnNodeInUse}}
	w.send(request{mutation: "forgetNode", input: input, permits: mayAbandon})
}

func (w *world) releaseBrake(*project, string) {
	w.send(request{mutation: "releaseBrake", input: fields{}})
}

// requestsPerTask is the number of requests that an operator sends for one step.
const requestsPerTask = 4

// delegate returns an operation that lets an idle operator work, while the script continues.
func delegate(action func(*operator, context.Context)) func(*world, *project, string) {
	return func(w *world, _ *project, _ string) {
		select {
		case o := <-w.idle:
			w.background(func() {
				for range requestsPerTask {
					action(o, w.ctx)
					sleep(w.ctx, o.random.span(0, w.plan.pause/requestsPerTask))
				}
				w.idle <- o
			})
		default:
		}
	}
}
