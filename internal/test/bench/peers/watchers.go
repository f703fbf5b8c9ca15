package main

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"
)

// healthConnection is a connection to a server that knows the health of services.
type healthConnection interface {
	// checkService registers a healthy service with a TTL check, and returns the function that reports its result.
	checkService() (report func(ok bool))
	// watchHealth calls changed for each later event, from another goroutine. Only muster uses the arguments.
	watchHealth(arguments string, changed func())
}

// watchers measures what an audience costs, on a new server for each size. A server that knows no health sends a new
// entry in place of a change of health.
func (t *turn) watchers() {
	_, isMuster := t.system.(*muster)
	for _, count := range t.audiences {
		t.measureAudience(fmt.Sprintf("%d watchers", count), count, "initial: false")
		if isMuster {
			t.measureAudience(fmt.Sprintf("%d watchers with all", count), count, "initial: false, all: true")
		}
	}
}

// audience is a number of connections that watch the same thing.
type audience struct {
	size   int
	events atomic.Int64
}

// await returns when each watcher has a number of events. It ends the program if a watcher was dropped.
func (a *audience) await(each int) {
	for began := time.Now(); a.events.Load() < int64(each*a.size); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			check(fmt.Errorf("%d watchers have only %d events, want %d each", a.size, a.events.Load(), each))
		}
	}
}

// attach connects an audience. Closing the connections is left to the caller.
func (t *turn) attach(size int, arguments string) (_ *audience, closeAll func()) {
	watchers := &audience{size: size}
	changed := func() { watchers.events.Add(1) }
	var all []connection
	for range size {
		c := must(t.connect())
		all = append(all, c)
		if health, ok := c.(healthConnection); ok {
			health.watchHealth(arguments, changed)
		} else {
			c.watch("watched", changed)
		}
	}
	return watchers, func() {
		for _, c := range all {
			c.close()
		}
	}
}

func (t *turn) measureAudience(job string, size int, arguments string) {
	const changes, pause = 20, 200 * time.Millisecond
	check(errors.Join(os.RemoveAll(t.dir), os.Mkdir(t.dir, 0o700)))
	t.start(time.Hour, 0)
	defer func() { t.server.stop() }() // measureResume replaces the server
	source := must(t.connect())
	defer source.close()
	change := func(bool) { source.register(entry{"watched", int(t.numbers.Add(1))}) }
	if health, ok := source.(healthConnection); ok {
		change = health.checkService()
	}
	watchers, closeAll := t.attach(size, arguments)
	defer closeAll()

	before := t.server.quiet()
	for k := range changes {
		change(k%2 == 1)
		watchers.await(k + 1)
		time.Sleep(pause)
	}
	cpu, events := t.server.quiet()-before, float64(watchers.events.Load())
	t.results.add(job+", an event", t.name(), "%.1f µs (%.0f events)", cpu.Seconds()*1e6/events, events)

	if size == sockets && t.rest > 0 {
		before = t.server.quiet()
		time.Sleep(t.rest)
		_, private := t.server.memory()
		perMinute := (t.server.cpu() - before).Seconds() / t.rest.Minutes()
		t.results.add(job+", a minute at rest", t.name(), "%.2f s, %.0f MiB private", perMinute, private)
	}
	if _, isMuster := t.system.(*muster); isMuster && size == sockets {
		closeAll()
		t.measureResume(job, arguments)
	}
}

// measureResume restarts muster after some changes, so that an audience resumes from the log on disk.
func (t *turn) measureResume(job, arguments string) {
	const changes = 200
	source := must(t.connect()).(*musterConnection) // an earlier connection has answered no pings
	defer source.close()
	change := source.checkService()
	cursor := valueOf(must(source.call(cursorDocument, "{}")), "cursor")
	for k := range changes {
		change(k%2 == 1)
	}
	t.server.stop()
	t.start(time.Hour, 0)
	before := t.server.quiet()
	watchers, closeAll := t.attach(sockets, fmt.Sprintf("since: %q, %s", cursor, arguments))
	defer closeAll()
	watchers.await(changes)
	cpu, events := t.server.quiet()-before, float64(watchers.events.Load())
	t.results.add(job+", an event after a resume", t.name(), "%.1f µs (%.0f events)", cpu.Seconds()*1e6/events, events)
}
