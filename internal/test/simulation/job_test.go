package simulation_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/driver/drivertest"
	"github.com/muster-cloud/muster/model"
)

// jobNight is a night in Berlin whose clocks change at 01:00 UTC. It is played from 23:50 to 02:40 UTC.
type jobNight struct {
	midnight time.Time
	// minutes has the times of each job, in minutes after midnight UTC. They do not come from package schedule.
	minutes map[string][]int
}

func newJobNight(month time.Month, day int, fixed ...int) jobNight {
	n := jobNight{time.Date(2027, month, day, 0, 0, 0, 0, time.UTC), map[string][]int{"fixed": fixed}}
	for minute := -5; minute <= 160; minute += 5 {
		n.minutes["often"] = append(n.minutes["often"], minute)
	}
	return n
}

// TestJobs checks that each time of a schedule starts one process or is reported as missed, while servers are killed,
// commits fail, agents crash and the clock is set in both directions.
func TestJobs(t *testing.T) {
	nights := []jobNight{newJobNight(time.March, 28, 30, 60, 90), newJobNight(time.October, 31, 30, 150)}
	for _, seed := range scenarioSeeds() {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			playJobs(t, seed, func(p *jobCluster) {
				night := nights[seed%2]
				p.wall.Store(int64(time.Until(night.midnight.Add(-10 * time.Minute))))
				p.createJob("often", "*/5 * * * *")
				p.createJob("fixed", "30 1-3 * * *")
				end := night.midnight.Add(160 * time.Minute)
				for d := newRandom(p.seed, "jobs"); p.now().Before(end); {
					p.disturbNextTime(d)
				}
				p.diskFaults.set(diskFast, 0)
				pass(6 * time.Minute)
				p.verifyTimes(t, night, end)
			})
		})
	}
}

func TestJobs_ABootRepeatsNoCommand(t *testing.T) {
	playJobs(t, 1, func(p *jobCluster) {
		p.createJob("once", "1 1 * * *") // a minute after the simulated clock began
		pass(time.Minute)
		for _, n := range p.nodes {
			n.reboot(time.Second)
		}
		pass(2 * time.Minute)
		j, _ := p.serverRun.Load().Jobs.Get(p.ctx, "once")
		if n := p.startsOf("once", j.LastRun.DueAt); n != 1 || !strings.Contains(j.LastRun.StatusReason, "restarted") {
			p.fault("%d processes have started for %+v", n, j.LastRun)
		}
	})
}

func TestJobs_ARunFollowsAMove(t *testing.T) {
	withMovableApps(t, func(d *volumeCluster) {
		jobs, to := d.server().Jobs, d.hosts[1]
		settings := model.JobSettings{Name: "tidy", App: "files", Command: []string{"exit", "0", ""}}
		must(errorOf(jobs.Create(d.ctx, model.CreateJobInput{Job: model.JobInput{JobSettings: settings}})))
		d.moveTo(to)
		must(errorOf(jobs.Start(d.ctx, "tidy", "")))
		d.awaitMove(model.MoveSucceeded)
		pass(20 * time.Second)
		if j, _ := jobs.Get(d.ctx, "tidy"); j.LastRun.Status != model.RunSucceeded || string(j.LastRun.NodeID) != to.name {
			d.fault("the run is %+v", j.LastRun)
		}
	})
}

// jobCluster is a cluster whose hosts count the processes of jobs.
type jobCluster struct {
	*cluster
	counting sync.Mutex
	starts   map[string]int // by job and time
	running  map[string]int // by job
}

func playJobs(t *testing.T, seed int, play func(*jobCluster)) {
	p := &jobCluster{starts: map[string]int{}, running: map[string]int{}}
	synctest.Test(t, func(t *testing.T) {
		p.cluster = newCluster(t, uint64(seed), flagged[bool](flagLog))
		p.plan.keep = 100_000
		var cancel context.CancelFunc
		p.ctx, cancel = context.WithCancel(context.Background())
		p.diskFaults.set(diskFast, 0)
		p.start()
		for k := range 2 {
			n := p.newNode(k + 1)
			n.joins, n.cpus, n.memory = 0, 8, 4096
			n.host.Program("work", p.work)
			p.nodes = append(p.nodes, n)
			p.background(n.supervise)
		}
		pass(10 * time.Second)
		play(p)
		cancel()
		p.tasks.Wait()
		p.stop()
		for _, n := range p.nodes {
			n.host.Close()
		}
	})
	p.reportFaults(t)
}

func (p *jobCluster) work(process *drivertest.Process) int {
	name := process.Spec.Command[1]
	p.counting.Lock()
	p.starts[name+process.Spec.Env["MUSTER_JOB_TIME"]]++
	p.running[name]++
	if p.running[name] > 1 {
		p.fault("two runs of %s overlap", name)
	}
	p.counting.Unlock()
	select {
	case <-time.After(15 * time.Second):
	case <-process.Killed:
	}
	p.counting.Lock()
	defer p.counting.Unlock()
	p.running[name]--
	return 0
}

func (p *jobCluster) startsOf(name string, due time.Time) int {
	p.counting.Lock()
	defer p.counting.Unlock()
	return p.starts[name+due.UTC().Format(time.RFC3339)]
}

func (p *jobCluster) createJob(name, times string) {
	in := model.JobInput{JobSettings: model.JobSettings{
		Name:        name,
		Image:       "minimal",
		Command:     []string{"work", name},
		Schedule:    times,
		TimeZone:    "Europe/Berlin",
		StartWithin: 4 * time.Minute,
	}}
	if _, _, err := p.serverRun.Load().Jobs.Create(p.ctx, model.CreateJobInput{Job: in}); err != nil {
		p.fault("the job %s was refused: %v", name, err)
	}
}

// disturbNextTime sets the clock to just before a time of the schedules, and strikes while that is handled.
func (p *jobCluster) disturbNextTime(d *random) {
	const interval = 5 * time.Minute
	p.wall.Add(int64(p.now().Truncate(interval).Add(interval - time.Second).Sub(p.now())))
	p.diskFaults.set(pick(d, []diskMode{diskSlow, diskSlow, diskSlow, diskFlaky, diskUnconfirmed, diskStalled}), 5*time.Second)
	pass(d.span(0, 4*time.Second))
	step := pick(d, []time.Duration{0, 0, 0, -10 * time.Second, -d.span(0, 8*time.Minute), d.span(0, 16*time.Minute)})
	p.note("the clock is set by %s at %s", step, p.now().UTC())
	switch d.below(4) {
	case 0, 1: // the next leader has another clock
		p.kill()
		p.wall.Add(int64(step))
		pass(d.span(time.Second, 15*time.Second))
		p.diskFaults.set(diskSlow, 0)
		p.start()
	case 2:
		pick(d, p.nodes).crash(true, d.span(0, 20*time.Second))
		fallthrough
	default:
		p.wall.Add(int64(step))
	}
	pass(d.span(5*time.Second, 40*time.Second))
}

// verifyTimes compares the history of each job with its expected times and with the processes on the hosts.
func (p *jobCluster) verifyTimes(t *testing.T, night jobNight, end time.Time) {
	p.verifyMemory()
	jobs, counts := p.serverRun.Load().Jobs, map[model.JobRunStatus]int{}
	for name, minutes := range night.minutes {
		j, _ := jobs.Get(p.ctx, name)
		for _, run := range slices.Backward(jobs.RunsOf(p.ctx, j)) {
			if run.DueAt.After(end) {
				break
			}
			if len(minutes) == 0 || run.DueAt.Sub(night.midnight).Minutes() != float64(minutes[0]) {
				p.fault("%+v is not the first of the minutes %v", run, minutes)
				return
			}
			covered := min(run.Times, len(minutes))
			for _, minute := range minutes[:covered] {
				n := p.startsOf(name, night.midnight.Add(time.Duration(minute)*time.Minute))
				if !(n == 1 && run.Status == model.RunSucceeded || n == 0 && run.Status == model.RunMissed) {
					p.fault("%d processes have started for minute %d of %+v", n, minute, run)
				}
				counts[run.Status]++
			}
			minutes = minutes[covered:]
		}
		if len(minutes) > 0 {
			p.fault("%s has no runs for the minutes %v", name, minutes)
		}
	}
	if counts[model.RunSucceeded] < 5 {
		p.fault("too few runs have started: %v", counts)
	}
	t.Log(counts, "with", p.serverRuns, "servers")
}
