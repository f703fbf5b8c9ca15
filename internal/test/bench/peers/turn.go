package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	services, entriesEach = 1000, 10
	sockets               = 1000
)

// turn runs all jobs on one server.
type turn struct {
	settings
	system
	results *table
	dir     string
	server  process
	numbers atomic.Int64 // of members and entries
}

func (t *turn) run() {
	t.dir = must(os.MkdirTemp("", "peers-"))
	defer os.RemoveAll(t.dir)
	evict(t.command(t.bin, t.dir, freePorts(), time.Hour).Path)
	t.start(time.Hour, 0)
	t.measure("heartbeat", func(c connection) func() { return c.join(int(t.numbers.Add(1))) })
	if t.jobs.MatchString("look-up through gqlgen") || t.jobs.MatchString("start") {
		t.fill()
	}
	t.measure("look-up", func(c connection) func() {
		return func() { t.wantEntries(c, int(t.numbers.Add(1)%services)) }
	})
	m, isMuster := t.system.(*muster)
	if isMuster {
		t.measure("look-up through gqlgen", func(c connection) func() {
			c.(*musterConnection).lookUpDocument = slowLookUpDocument
			return func() { t.wantEntries(c, int(t.numbers.Add(1)%services)) }
		})
	}
	onlyRequests := isMuster && m.overHTTP
	if t.jobs.MatchString("start") && !onlyRequests {
		t.restart()
	}
	if t.jobs.MatchString("fan-out") && !onlyRequests {
		t.fanOut()
	}
	t.measure("registration", func(c connection) func() {
		return func() {
			n := int(t.numbers.Add(1))
			c.register(entry{fmt.Sprint("new", n%services), n})
		}
	})
	t.server.stop()
	if t.jobs.MatchString("silence") && !onlyRequests {
		t.silence()
	}
	if t.jobs.MatchString("watchers") && !onlyRequests {
		t.watchers()
	}
}

// start starts the server, and returns the time until a look-up finds so many entries.
func (t *turn) start(silence time.Duration, entries int) time.Duration {
	ports, began := freePorts(), time.Now()
	t.server = start(t.command(t.bin, t.dir, ports, silence), t.dir)
	for ; ; time.Sleep(2 * time.Millisecond) {
		err := t.try(ports[0], entries)
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) > time.Minute {
			said := must(os.ReadFile(filepath.Join(t.dir, "log")))
			check(fmt.Errorf("%s does not start: %w: %s", t.name(), err, said))
		}
	}
}

func (t *turn) try(port, entries int) error {
	probe, err := net.Dial("tcp", loopback(port)) // clients would wait before their next attempt
	if err != nil {
		return err
	}
	_ = probe.Close()
	c, err := t.connect()
	if err != nil {
		return err
	}
	defer c.close()
	if n, err := c.lookUp("service0"); err != nil || n != entries {
		return errors.Join(err, fmt.Errorf("%d entries", n))
	}
	return nil
}

func (t *turn) wantEntries(c connection, service int) {
	if n := must(c.lookUp(fmt.Sprint("service", service))); n != entriesEach {
		check(fmt.Errorf("%s has %d entries of service %d", t.name(), n, service))
	}
}

func (t *turn) open(n int) (all []connection, closeAll func()) {
	for range n {
		all = append(all, must(t.connect()))
	}
	return all, func() {
		for _, c := range all {
			c.close()
		}
	}
}

func (t *turn) fill() {
	all, closeAll := t.open(50)
	defer closeAll()
	var running sync.WaitGroup
	for k, c := range all {
		running.Go(func() {
			for n := k; n < services*entriesEach; n += len(all) {
				c.register(entry{fmt.Sprint("service", n%services), n})
			}
		})
	}
	running.Wait()
}

// measure repeats an operation on each connection, one at a time, for each number of connections.
func (t *turn) measure(job string, prepare func(connection) func()) {
	if !t.jobs.MatchString(job) {
		return
	}
	for _, n := range t.conns {
		all, closeAll := t.open(n)
		var operations []func()
		for _, c := range all {
			operations = append(operations, prepare(c))
			operations[len(operations)-1]()
		}
		var done atomic.Int64
		var running sync.WaitGroup
		before, began := t.server.quiet(), time.Now()
		running.Go(func() { t.profileOf(fmt.Sprint(job, "-", n)) })
		for _, operation := range operations {
			running.Go(func() {
				for time.Since(began) < t.lasts {
					operation()
					done.Add(1)
				}
			})
		}
		running.Wait()
		rate := float64(done.Load()) / t.lasts.Seconds()
		cpu := (t.server.quiet() - before).Seconds() * 100_000 / float64(done.Load())
		t.results.add(fmt.Sprintf("%s, %d", job, n), t.name(), "%.1f (%.0f/s)", cpu, rate)
		closeAll()
	}
}

func (t *turn) profileOf(name string) {
	if m, ok := t.system.(*muster); ok && t.profile != "" {
		writeProfile(t.profile, m.name()+" "+name, m.profile(t.lasts))
	}
}

func writeProfile(dir, name string, profile []byte) {
	file := strings.NewReplacer(", ", "-", " ", "-").Replace(name) + ".prof"
	check(os.WriteFile(filepath.Join(dir, file), profile, 0o600))
}

func (t *turn) restart() {
	t.measureMemory("memory, 20 s after the load", 20*time.Second)
	t.server.stop()
	took := t.start(time.Hour, entriesEach)
	t.results.add("start", t.name(), "%.2f s, %.2f s of CPU", took.Seconds(), t.server.quiet().Seconds())
	t.measureMemory("memory, 5 s after the start", 5*time.Second)
}

func (t *turn) measureMemory(job string, after time.Duration) {
	t.server.quiet()
	time.Sleep(after)
	resident, private := t.server.memory()
	t.results.add(job, t.name(), "%.0f MiB, %.0f private", resident, private)
}

// fanOut changes one entry after another, and waits for each until all sockets have it.
func (t *turn) fanOut() {
	all, closeAll := t.open(sockets + 1)
	defer closeAll()
	arrivals := make(chan time.Time, sockets)
	for _, c := range all[1:] {
		c.watch("watched", func() { arrivals <- time.Now() })
	}
	var delays []time.Duration
	var profiling sync.WaitGroup
	before, began := t.server.quiet(), time.Now()
	profiling.Go(func() { t.profileOf("fan-out") })
	for time.Since(began) < t.lasts {
		sent := time.Now()
		all[0].register(entry{"watched", int(t.numbers.Add(1))})
		for range sockets {
			delays = append(delays, (<-arrivals).Sub(sent))
		}
	}
	profiling.Wait()
	cpu := (t.server.quiet() - before).Seconds() * 100_000 / float64(len(delays))
	slices.Sort(delays)
	t.results.add("fan-out", t.name(), "%.1f, p99 %.0f ms", cpu, delays[len(delays)*99/100].Seconds()*1000)
}

// silence lets members fall silent at different moments, on a new server.
func (t *turn) silence() {
	const members, threshold = 10, 3 * time.Second
	check(errors.Join(os.RemoveAll(t.dir), os.Mkdir(t.dir, 0o700)))
	t.start(threshold, 0)
	defer t.server.stop()
	all, closeAll := t.open(2)
	defer closeAll()
	var last [members]atomic.Int64
	late := make(chan time.Duration, members)
	if !all[0].watchMembers(func(k int) { late <- time.Since(time.Unix(0, last[k].Load())) - threshold }) {
		return
	}
	for k := range members {
		heartbeat := all[1].join(k)
		last[k].Store(time.Now().UnixNano())
		heartbeat()
		time.Sleep(137 * time.Millisecond)
	}
	var delays []float64
	for range members {
		delays = append(delays, (<-late).Seconds())
	}
	t.results.add("silence", t.name(), "%.3f to %.3f s", slices.Min(delays), slices.Max(delays))
}
