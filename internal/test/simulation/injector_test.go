package simulation_test

import (
	"testing/synctest"
	"time"
)

// injector injects faults into a cluster.
type injector struct {
	c      *cluster
	random *random
	events []event
	down   time.Time // when a killed server is started again; zero: it runs
}

// injectFaults injects random faults for as long as the plan says.
func (c *cluster) injectFaults() {
	w := &injector{c: c, random: newRandom(c.seed, "weather"), events: chosen(newRandom(c.seed, "events"))}
	for end := time.Now().Add(c.plan.chaos); time.Now().Before(end); {
		w.pass(w.random.span(0, c.plan.gap))
		pick(w.random, w.events).happen(w, pick(w.random, c.nodes))
		c.verifyMemory()
	}
	w.pass(time.Until(w.down))
}

// pass lets time go by, and starts the server when that is due.
func (w *injector) pass(d time.Duration) {
	if wait := time.Until(w.down); !w.down.IsZero() && wait <= d {
		time.Sleep(wait)
		d -= max(wait, 0)
		w.down = time.Time{}
		w.c.start()
	}
	synctest.Sleep(d)
}

// event is something that may happen, as often as its weight says.
type event struct {
	weight int
	happen func(w *injector, n *node) // n: some node
}

func events() []event {
	return []event{
		{3, func(w *injector, _ *node) { w.interruptServer(w.c.kill) }},
		{1, func(w *injector, _ *node) { w.interruptServer(w.c.stop) }},
		{3, func(w *injector, _ *node) { w.cut() }},
		{2, (*injector).crash},
		{1, (*injector).reboot},
		{1, (*injector).move},
		{3, (*injector).exit},
		{3, (*injector).exitProcess},
		{1, func(w *injector, _ *node) { w.setClock() }},
		{3, func(w *injector, _ *node) { w.setDisk() }},
		{3, func(w *injector, _ *node) { w.setNetwork() }},
		{1, (*injector).toggleDriverFaults},
		{1, func(w *injector, _ *node) { w.togglePort() }},
		{1, (*injector).setImages},
	}
}

// chosen are the kinds of events of one run: not all, so that what they hide
// from each other comes to light.
func chosen(d *random) (out []event) {
	for _, e := range events() {
		if !d.chance(0.6) {
			continue
		}
		for range e.weight {
			out = append(out, e)
		}
	}
	return append(out, event{1, func(w *injector, _ *node) { w.c.heal() }}, event{1, func(*injector, *node) {}})
}

func (w *injector) crash(n *node) {
	force, d := w.random.chance(0.7), w.downtime()
	w.c.note("%s: the agent ends (by force: %t) for %s", n.name, force, d)
	n.crash(force, d)
}

func (w *injector) reboot(n *node) {
	d := w.downtime()
	w.c.note("%s: the host restarts, for %s", n.name, d)
	n.reboot(d)
}

func (w *injector) move(n *node) {
	d := w.downtime()
	n.move(d)
	w.c.note("%s: moves to %s, for %s", n.name, n.at(), d)
}

func (w *injector) setDisk() {
	mode, d := pick(w.random, failingDiskModes()), w.random.span(time.Second, 90*time.Second)
	w.c.note("the disk is %s for %s", mode, d)
	w.c.diskFaults.set(mode, d)
}

func (w *injector) setNetwork() {
	q := pick(w.random, qualities())
	w.c.note("the network is %+v", q)
	w.c.network.set(q)
}

// toggleDriverFaults makes the node's driver fail now and then, or ends that.
func (w *injector) toggleDriverFaults(n *node) {
	n.driverFails.Store(!n.driverFails.Load())
	w.c.note("%s: driver faults: %t", n.name, n.driverFails.Load())
}

func (w *injector) togglePort() {
	w.c.portClosed.Store(w.random.chance(0.5))
	w.c.note("the server's port is closed: %t", w.c.portClosed.Load())
}

func (w *injector) setImages(n *node) {
	images := pick(w.random, [][]string{{"minimal"}, {"minimal", "other"}, {"absent", "minimal", "other"}, {"other"}})
	w.c.note("%s: has the images %v", n.name, images)
	n.host.SetImages(images...)
}

// interruptServer brings the server down for a while.
func (w *injector) interruptServer(how func()) {
	if !w.down.IsZero() {
		return
	}
	how()
	w.down = time.Now().Add(pick(w.random, []time.Duration{0, time.Second, 5 * time.Second, 45 * time.Second, 2 * time.Minute}))
}

func (w *injector) downtime() time.Duration {
	return pick(w.random, []time.Duration{time.Second, 5 * time.Second, 20 * time.Second, time.Minute, 7 * time.Minute})
}

// cut cuts some nodes off: one, a few, most, or all.
func (w *injector) cut() {
	all := len(w.c.nodes)
	n := pick(w.random, []int{1, 1, min(2, all), all/2 + 1, all})
	d := pick(w.random, []time.Duration{5 * time.Second, 25 * time.Second, 45 * time.Second, 3 * time.Minute, 8 * time.Minute, 8 * time.Minute, 35 * time.Minute})
	to, from := w.random.chance(0.8), w.random.chance(0.8)
	w.c.note("%d links are cut for %s (to the server: %t, from it: %t)", n, d, to, from)
	for _, node := range some(w.random, w.c.nodes, n) {
		node.link.cut(to, from, d)
	}
}

func (c *cluster) heal() {
	c.note("all links heal")
	for _, n := range c.nodes {
		n.link.heal()
	}
	for _, o := range c.operators {
		o.link.heal()
	}
}

// exit ends a payload as if by itself.
func (w *injector) exit(n *node) {
	if machines := n.host.Machines(); len(machines) > 0 {
		machine, status := pick(w.random, machines), w.random.below(2)
		w.c.note("%s: %s exits with %d", n.name, machine, status)
		n.host.Exit(machine, status, "")
	}
}

// rebootInside lets the system of an instance shut down for a reboot.
func (w *injector) rebootInside(n *node) {
	if machines := n.host.Machines(); len(machines) > 0 {
		machine := pick(w.random, machines)
		w.c.note("%s: %s reboots", n.name, machine)
		n.host.Reboot(machine)
	}
}

// exitProcess ends a service's process as if by itself.
func (w *injector) exitProcess(n *node) {
	if all := n.processes(); len(all) > 0 {
		spec := pick(w.random, all).Spec
		ref, status := spec.ProcessRef, w.random.below(2)
		if spec.Command[0] == "migrate" {
			status = 1 // 0 would say that it has completed
		}
		w.c.note("%s: %s exits with %d", n.name, ref, status)
		_ = n.host.ExitProcess(ref, status)
	}
}

// setClock sets the server's wall clock, at most 6 h off, so that no requestId
// has its time before its 24 h.
func (w *injector) setClock() {
	off := w.random.span(-6*time.Hour, 6*time.Hour)
	if w.random.chance(0.5) {
		off = w.random.span(-10*time.Second, 10*time.Second)
	}
	w.c.note("the wall clock is off by %s", off)
	w.c.wall.Store(int64(off))
}
