package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

const (
	// spacedCalls are made ten a second. With the burstCalls, a server then has 550 services.
	spacedCalls, burstCalls = 100, 450
	// failuresEach is the number of services that fail for each audience. Each service fails only once, because a
	// service that flaps stays out of muster's feed, and costs less.
	failuresEach = 50
	// httpServices are measured one after the other, and each is checked every second.
	httpServices = 9
	// callGap spaces the calls, so that no two share a commit or a report of the agent.
	callGap = 100 * time.Millisecond
	// settleTime covers the work that follows the last answer.
	settleTime = 2 * time.Second
)

// catalog is a server that knows the health of services, with a client. Services are numbered from 0.
type catalog interface {
	// registerTTL registers a service with a TTL check, and report sends a result to that check.
	registerTTL(service int)
	report(service int, ok bool)
	// watchFailures calls failed for each later failure, from another goroutine. Services fail in order, from first on.
	watchFailures(first int, failed func()) (stop func())
	// listen opens a port that the HTTP checks of the server reach.
	listen() net.Listener
	// registerHTTP registers a service that is checked at a port every second. It returns the function that waits until a
	// watcher has seen the service healthy or failed, and the function that removes the service.
	registerHTTP(name string, port int) (await func(ok bool), remove func())
}

// measureCheckedServices gives the same jobs to muster with services in instances, to muster with external services,
// and to Consul. For services in instances, the figures are those of server and agent together.
func measureCheckedServices(results *table, dev process, s settings, dir string) {
	inInstances := newMusterCatalog(&muster{address: loopback(9000), dir: filepath.Join(dir, "dev", "server")})
	inInstances.launchInstances()
	(&checkedTurn{inInstances, "muster, in instances", dev, results, s.profile}).run()
	inInstances.terminateInstances()
	inInstances.measureLaunches(results, dev)

	ours, theirs := &muster{}, &consul{}
	for _, peer := range []system{ours, theirs} {
		own := must(os.MkdirTemp(dir, "checked"))
		t := &turn{settings: s, system: peer, dir: own}
		t.start(time.Hour, 0)
		if peer == ours {
			(&checkedTurn{newMusterCatalog(ours), "muster, external", t.server, results, s.profile}).run()
		} else {
			(&checkedTurn{newConsulCatalog(theirs), theirs.name(), t.server, results, ""}).run()
		}
		t.server.stop()
	}
}

// checkedTurn runs the jobs of checked services on one server.
type checkedTurn struct {
	catalog
	name    string
	server  process
	results *table
	profile string // the directory for CPU profiles of muster, or ""
}

func (t *checkedTurn) run() {
	fmt.Fprintln(os.Stderr, "checked services:", t.name)
	t.measure("registration with a TTL check", spacedCalls, callGap, t.registerTTL)
	t.measure("the same without a pause", burstCalls, 0, func(n int) { t.registerTTL(spacedCalls + n) })
	t.measure("first report", spacedCalls, callGap, func(n int) { t.report(n, true) })
	t.measure("unchanged report", spacedCalls, callGap, func(n int) { t.report(n, true) })
	resident, private := t.server.memory()
	t.results.add(fmt.Sprintf("memory with %d services", spacedCalls+burstCalls), t.name,
		"%.0f MiB, %.0f private", resident, private)
	t.measureFailures("a change, to one watcher", 1, 0)
	t.measureFailures("a change, to 100 watchers", 100, failuresEach)
	t.measureHTTPChecks()
}

// measure records the CPU time of a call, and how long the caller waits.
func (t *checkedTurn) measure(job string, calls int, gap time.Duration, call func(n int)) {
	before := t.server.quiet()
	defer t.startProfile(job, time.Duration(calls)*gap+settleTime)()
	var waits []float64
	for n := range calls {
		began := time.Now()
		call(n)
		waits = append(waits, milliseconds(time.Since(began)))
		time.Sleep(gap)
	}
	time.Sleep(settleTime)
	perCall := milliseconds(t.server.cpu()-before) / float64(calls)
	t.results.add(job, t.name, "%.2f ms of CPU, done in %.1f ms", perCall, median(waits))
}

// startProfile writes a CPU profile of the next time, if that was asked for, and returns the function that waits for it.
func (t *checkedTurn) startProfile(job string, duration time.Duration) (wait func()) {
	ours, isMuster := t.catalog.(*musterCatalog)
	if !isMuster || t.profile == "" {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		writeProfile(t.profile, t.name+" "+job, ours.server.profile(duration))
	}()
	return func() { <-done }
}

// measureFailures lets the services from first on fail, and waits for each until all watchers know.
func (t *checkedTurn) measureFailures(job string, watchers, first int) {
	arrivals := make(chan struct{}, watchers*failuresEach)
	for range watchers {
		defer t.watchFailures(first, func() { arrivals <- struct{}{} })()
	}
	t.measure(job, failuresEach, callGap, func(n int) {
		t.report(first+n, false)
		for range watchers {
			receive(arrivals, "a watcher of "+t.name)
		}
	})
}

// measureHTTPChecks records the time from a registration until a watcher sees the service healthy, and from the first
// failed answer until it sees the failure. Consul delays the first run of a check by a random part of its interval.
func (t *checkedTurn) measureHTTPChecks() {
	var isBroken atomic.Bool
	failedAt := make(chan time.Time, 1)
	site := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if isBroken.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			select {
			case failedAt <- time.Now():
			default:
			}
		}
	})}
	listener := t.listen()
	go func() { _ = site.Serve(listener) }() // it ends with Close
	defer site.Close()

	for n := range httpServices {
		isBroken.Store(false)
		before, began := t.server.quiet(), time.Now()
		await, remove := t.registerHTTP(fmt.Sprint("site", n), listener.Addr().(*net.TCPAddr).Port)
		await(true)
		took, healthy := time.Since(began), t.server.quiet()
		t.results.add("registration with an HTTP check, until healthy", t.name, "%.2f ms of CPU, done in %.1f ms",
			milliseconds(healthy-before), milliseconds(took))

		select {
		case <-failedAt: // of the previous service
		default:
		}
		isBroken.Store(true)
		began = receive(failedAt, "the HTTP check of "+t.name)
		await(false)
		took = time.Since(began)
		t.results.add("failure of an HTTP check, to one watcher", t.name, "%.2f ms of CPU, done in %.1f ms",
			milliseconds(t.server.quiet()-healthy), milliseconds(took))
		remove()
	}
}

// receive returns the next value of a channel, and ends the program if its sender takes a minute.
func receive[T any](from <-chan T, sender string) (value T) {
	select {
	case value = <-from:
	case <-time.After(time.Minute):
		check(fmt.Errorf("%s has sent nothing for a minute", sender))
	}
	return value
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }
