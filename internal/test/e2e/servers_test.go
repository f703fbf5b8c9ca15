package e2e_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// hangingDisk is noticed later than the other losses, so the limits do not apply to it.
const hangingDisk = "hanging disk"

// losses are the ways in which a leader is lost. Each returns the function that brings it back.
func (c *trio) losses() map[string]func(k int) (heal func()) {
	return map[string]func(int) func(){
		"kill -9": func(k int) func() {
			c.signal(k, syscall.SIGKILL)
			_ = c.servers[k].Wait()
			return func() { c.start(k) }
		},
		"freeze": func(k int) func() {
			c.signal(k, syscall.SIGSTOP)
			thaw := time.Now().Add(time.Duration(sized(0, 20)) * time.Second)
			return func() {
				time.Sleep(time.Until(thaw))
				c.signal(k, syscall.SIGCONT)
			}
		},
		"cut": func(k int) func() {
			c.net.link(c.t, k, "down")
			return func() { c.net.link(c.t, k, "up") }
		},
		"cut inwards":  func(k int) func() { return c.cut(k, "input") },
		"cut outwards": func(k int) func() { return c.cut(k, "output") },
		hangingDisk: func(k int) func() {
			command(c.t, "fsfreeze", "--freeze", c.disk(k))
			thaw := sync.OnceFunc(func() { command(c.t, "fsfreeze", "--unfreeze", c.disk(k)) })
			c.t.Cleanup(thaw)
			return thaw
		},
		"full disk": c.fill,
	}
}

// TestServers_LoseTheLeader loses the leader again and again, under writers, readers, watchers and agents.
func TestServers_LoseTheLeader(t *testing.T) {
	const replicas = 5
	agents, writers := sized(10, 50), sized(8, 64)
	c := newTrio(t, "--nats-url", "nats://"+natsToken+"@"+trioNATS, "--retain-changes", "10000000",
		"--terminated-ttl", "10s", "--request-ttl", "5m", "--address-rest", "5s", "--flush-interval", "10s")
	c.startNATS()
	c.deploy(agents, replicas, "1m")
	ctx, stop := context.WithCancel(t.Context())
	l := &trioLoad{trio: c, ctx: ctx, launched: map[string]model.InstanceID{}}
	end := c.net.ending(stop, &l.running)
	l.followFeed(replicas)
	c.join(1)
	c.join(2)
	c.settle(3)
	for k := range c.servers {
		l.watch(t.Context(), k)
	}
	info, err := c.api.ServerInfo(t.Context())
	c.check(err)
	for writer := range writers {
		l.write(writer, time.Duration(writers)*time.Second/32)
	}
	history := l.useRegisters()

	kinds := []string{"kill -9", "freeze", "cut inwards", "full disk", "cut", "cut outwards", "kill -9", "kill -9", "kill -9", "kill -9"}
	gaps := map[string][]time.Duration{}
	rounds := append(slices.Repeat(kinds, 10)[:sized(6, min(100, *lossLimit))], slices.Repeat([]string{hangingDisk}, sized(1, 3))...)
	for round, kind := range rounds {
		l.longestGap(time.Now())
		leader, began := c.settle(3), time.Now()
		heal := c.losses()[kind](leader)
		until(t, fmt.Sprintf("another server leads after the %s of %s", kind, serverName(leader)), func() bool {
			return slices.ContainsFunc(c.list(), func(s *model.Server) bool { return s.Role == model.ServerLeader && s.Name != serverName(leader) })
		})
		l.longestGap(began)
		heal()
		c.settle(3)
		gap := l.longestGap(began)
		if gaps[kind] = append(gaps[kind], gap); kind != hangingDisk {
			gaps["all"] = append(gaps["all"], gap)
		}
		if t.Logf("%d: %s of %s: no write for %s", round+1, kind, serverName(leader), gap.Round(time.Millisecond)); t.Failed() {
			return
		}
	}
	end()
	if median, worst := logGaps(t, gaps); *wholeServers && (median > 3*time.Second || worst > 6*time.Second) {
		t.Error("the limits are 3 s and 6 s")
	}
	c.equalRows()
	l.judge(info.Revision)
	history.judge(t)
	if n := l.withdrawals.Load(); n > 0 {
		t.Errorf("%d entries have left the feed", n)
	}
	c.run("app", "scale", "app", fmt.Sprint(replicas-1))
	until(t, "the test notices an entry that leaves", func() bool { return l.withdrawals.Load() > 0 })
}

// logGaps logs the times without a write by the kind of loss, and returns those of the kind "all".
func logGaps(t *testing.T, gaps map[string][]time.Duration) (median, worst time.Duration) {
	for kind, all := range gaps {
		slices.Sort(all)
		t.Logf("%s, %d times: median %.1f s, worst %.1f s", kind, len(all), all[len(all)/2].Seconds(), all[len(all)-1].Seconds())
	}
	return gaps["all"][len(gaps["all"])/2], slices.Max(gaps["all"])
}

// register has writers change entries until n are acknowledged, or until stop is set. It logs the latency and the rate.
func (c *trio) register(what string, writers int, n int64, stop *atomic.Bool) {
	var running sync.WaitGroup
	var next atomic.Int64
	api, began, took := c.api, time.Now(), make([][]time.Duration, writers)
	for w := range writers {
		running.Go(func() {
			for k := next.Add(1); k <= n && !stop.Load(); k = next.Add(1) {
				sent := time.Now()
				_, err := api.Register(c.t.Context(), model.RegisterInput{
					Cluster: "prod", Protocol: "http", Service: fmt.Sprint("s", k%1000), Address: "192.0.2.1",
					Annotations: model.Map{what: fmt.Sprint(k)},
				})
				if err != nil {
					c.t.Errorf("%s: %v", what, err)
					return
				}
				took[w] = append(took[w], time.Since(sent))
			}
		})
	}
	running.Wait()
	if all := slices.Sorted(slices.Values(slices.Concat(took...))); len(all) > 0 {
		c.t.Logf("%s, %d writers: %.0f writes a second, median %s, longest %s", what, writers,
			float64(len(all))/time.Since(began).Seconds(), all[len(all)/2].Round(10*time.Microsecond), all[len(all)-1].Round(time.Millisecond))
	}
}

// TestServers_JoinUnderLoad lets servers join a long log under writers that must see no error, and replaces one.
func TestServers_JoinUnderLoad(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	c := newTrio(t, "--election-timeout", fmt.Sprint(sized(4, 1), "s")) // a busy machine must not cause an election
	c.api = c.client(0, client.Options{Timeout: time.Minute, Tries: 1})
	var stop atomic.Bool
	c.register("one", 1, int64(sized(20, 2000)), &stop)
	c.register("one", 64, int64(sized(1000, 100_000)), &stop)
	var load sync.WaitGroup
	load.Go(func() { c.register("joining", sized(1, 64), 1<<62, &stop) })
	end := c.net.ending(func() { stop.Store(true) }, &load)
	for k := 1; k < 3; k++ {
		began := time.Now()
		c.join(k)
		c.settle(k + 1)
		t.Logf("%s is current after %.1f s", serverName(k), time.Since(began).Seconds())
	}
	health, _ := c.net.command(clientHost, c.asOperator("cluster", "health")...).Output() // it may still be DEGRADED
	if !strings.Contains(string(health), "s1 CURRENT (leader), s2 ") {
		t.Errorf("the health is:\n%s", health)
	}
	c.run("server", "remove", "s3")
	if err := c.servers[2].Wait(); err == nil {
		t.Error("the removed server ends without an error")
	}
	c.check(os.RemoveAll(c.data(2)))
	c.join(2)
	c.settle(3)
	end()
	stop.Store(false)
	c.register("three", 1, int64(sized(20, 2000)), &stop)
	c.register("three", 64, int64(sized(100, 30_000)), &stop)
	c.countSyncs(sized(10, 200))
	c.equalRows()
}
