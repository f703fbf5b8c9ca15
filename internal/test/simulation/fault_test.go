package simulation_test

import (
	"slices"
	"time"

	"github.com/muster-cloud/muster/server/base/state"
)

// faults are what happens to a cluster from outside.
func faults() []operation {
	return []operation{
		{name: "kill-server", weight: 5, run: (*world).killServer, variants: "0s 0s 1s 5s 45s 2m"},
		{name: "stop-server", weight: 1, run: (*world).stopServer, variants: "0s 5s"},
		{name: "kill-agent", weight: 4, run: (*world).killAgent, variants: machineVariants},
		{name: "lose-result", weight: 5, run: (*world).loseResult, variants: "home home home next"},
		{name: "register", weight: 3, run: (*world).registerNow, variants: machineVariants},
		{name: "register-later", weight: 3, run: (*world).registerLater, variants: machineVariants},
		{name: "stop-agent", weight: 1, run: onHost((*injector).crash), variants: machineVariants},
		{name: "reboot", weight: 3, run: onHost((*injector).reboot), variants: machineVariants},
		{name: "lose", weight: 8, run: (*world).loseMachine, variants: "home home home next"},
		{name: "return", run: (*world).returnMachine, variants: "now during-download"},
		{name: "partition", weight: 3, run: (*world).partition, variants: machineVariants},
		{name: "network", weight: 1, run: onCluster((*injector).setNetwork)},
		{name: "server-disk", weight: 2, run: onCluster((*injector).setDisk)},
		{name: "node-disk", weight: 1, run: onHost((*injector).toggleDriverFaults), variants: machineVariants},
		{name: "unmount", weight: 1, run: (*world).unmountVolumes, variants: machineVariants},
		{name: "place", weight: 2, run: (*world).setPlace, variants: "absent absent back"},
		{name: "damage", weight: 2, run: (*world).damageBackup, variants: "unseen scanned"},
		{name: "crash", weight: 1, run: onHost((*injector).exitProcess), variants: machineVariants},
		{name: "freeze", weight: 1, run: (*world).freeze, variants: machineVariants},
	}
}

// fleetFaults happen only to clusters without projects.
func fleetFaults() []operation {
	return []operation{
		{name: "split", weight: 3, run: onCluster((*injector).cut)},
		{name: "heal", weight: 1, run: func(w *world, _ *project, _ string) { w.heal() }},
		{name: "readdress", weight: 1, run: onHost((*injector).move), variants: "any"},
		{name: "exit", weight: 3, run: onHost((*injector).exit), variants: "any"},
		{name: "reboot-inside", weight: 2, run: onHost((*injector).rebootInside), variants: "any"},
		{name: "clock", weight: 1, run: onCluster((*injector).setClock)},
		{name: "close-port", weight: 1, run: onCluster((*injector).togglePort)},
		{name: "images", weight: 1, run: onHost((*injector).setImages), variants: "any"},
	}
}

// disturb notes that a fault may end programs from now on, until the next check.
func (w *world) disturb() {
	w.edit(func() { w.disturbedUntil = time.Now().Add(24 * time.Hour) })
}

func (w *world) isDisturbed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Now().Before(w.disturbedUntil)
}

func onHost(inject func(*injector, *node)) func(*world, *project, string) {
	return func(w *world, p *project, variant string) {
		w.disturb()
		inject(w.injector, w.chooseHost(p, variant).node)
	}
}

func onCluster(inject func(*injector)) func(*world, *project, string) {
	return func(w *world, _ *project, _ string) {
		w.disturb()
		inject(w.injector)
	}
}

func (w *world) killServer(_ *project, downtime string) { w.endServer(w.kill, downtime) }

func (w *world) stopServer(_ *project, downtime string) { w.endServer(w.stop, downtime) }

func (w *world) endServer(end func(), downtime string) {
	d, err := time.ParseDuration(downtime)
	must(err)
	if d > 10*time.Second {
		w.disturb() // deadlines may pass
	}
	w.server()
	end()
	w.injector.down = time.Now().Add(d)
}

// killAgent lets the next agent start at once, which must disturb no program.
func (w *world) killAgent(p *project, variant string) {
	w.chooseHost(p, variant).crash(true, time.Second)
}

// registerNow makes a running agent register again, as after a change of its port. That must disturb no program.
func (w *world) registerNow(p *project, variant string) {
	n := w.chooseHost(p, variant).node
	_, incarnation, err := n.identity()
	if err != nil {
		return // no agent runs
	}
	n.isUnknown.Store(true)
	_, _ = n.post(state.Nudge{Instance: "i-0", DesiredRevision: -1, Incarnation: incarnation}) // it may have ended
}

// registerLater makes an agent register again in place of its next call, which often has news for the server.
func (w *world) registerLater(p *project, variant string) {
	w.chooseHost(p, variant).isUnknown.Store(true)
}

// loseResult makes an agent do its next volume task twice.
func (w *world) loseResult(p *project, variant string) {
	w.chooseHost(p, variant).diesAfterTask.Store(true)
}

// loseMachine turns a machine off until the repair. It loses one at a time, and never the only one.
func (w *world) loseMachine(p *project, variant string) {
	if len(w.hosts) == 1 || slices.ContainsFunc(w.hosts, (*host).isLost) {
		return
	}
	h := w.chooseHost(p, variant)
	w.note("%s is lost", h.name)
	w.disturb()
	h.off.Store(true)
	h.reboot(time.Second)
}

// returnMachine turns the lost machine on again, with its data. With during-download, no download ends before it is back.
func (w *world) returnMachine(_ *project, variant string) {
	k := slices.IndexFunc(w.hosts, (*host).isLost)
	if k < 0 {
		return
	}
	h, wasAbsent := w.hosts[k], w.placeAbsent
	w.note("%s returns", h.name)
	w.disturb()
	h.off.Store(false)
	if variant == "during-download" {
		w.edit(func() { w.placeAbsent = true })
		w.injector.pass(placePatience - 5*time.Second)
		w.edit(func() { w.placeAbsent = wasAbsent })
	}
}

func (h *host) isLost() bool { return h.off.Load() }

func (w *world) partition(p *project, variant string) {
	h := w.chooseHost(p, variant)
	d := pick(w.injector.random, []time.Duration{15 * time.Second, 90 * time.Second, 7 * time.Minute})
	w.note("%s is cut off for %s", h.name, d)
	w.disturb()
	h.link.cut(true, true, d)
}

// unmountVolumes reboots a machine without the disk of its volumes, or with it again.
func (w *world) unmountVolumes(p *project, variant string) {
	h := w.chooseHost(p, variant)
	w.disturb()
	h.wasUnmounted = true
	if h.absent == "" {
		h.whileOff(func() { h.unmount("") })
	} else {
		h.whileOff(h.mount)
	}
}

func (w *world) setPlace(_ *project, variant string) {
	w.edit(func() { w.placeAbsent = variant == "absent" })
}

func (w *world) freeze(p *project, variant string) {
	w.disturb()
	w.exclusiveReplicas.freeze(w.chooseHost(p, variant).node, w.injector.random.span(20*time.Second, 2*time.Minute))
}

// endFaults ends the faults that pass by themselves. Lost machines and missing disks stay.
func (w *world) endFaults() {
	w.network.set(normalNetwork())
	w.diskFaults.set(diskSlow, 0)
	w.portClosed.Store(false)
	w.heal()
	w.endDamage()
	w.edit(func() { w.placeAbsent = false })
	for _, n := range w.nodes {
		n.driverFails.Store(false)
		n.wake()
	}
}
