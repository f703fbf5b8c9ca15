package rollout

import "slices"

// App is the input of Next.
type App struct {
	Replicas int  // requested; they are numbered from 1
	Stopped  bool // nothing should run
	Paused   bool
	Target   int // the release that all replicas should run; 0: none
	Current  int // the last release whose rollout completed; 0: none
	// MostCurrent, unless 0, is the highest number that a replica of Current may get during a rollout.
	MostCurrent int
	// Prepared reports that the target needs no job (beforeDeploy), or that its job has succeeded.
	Prepared bool
	// Overdue reports that the rollout has made no progress within its deadline.
	Overdue            bool
	Surge, Unavailable int
	// Exclusive reports that no replica may start while another one with its number may run. Surge must be 0.
	Exclusive bool
	// Baseline is the number of replicas that had room when the rollout began; 0 if the app was stopped.
	Baseline int
	// NoRoom has the numbers of the replicas that cannot be started now. 0 is the job.
	NoRoom map[int]bool
	// NoRoomInstead has the numbers of the replicas whose replacement would not fit after their end either.
	NoRoomInstead map[int]bool
	Have          []Replica // oldest first
}

// Replica is a service of the app. A replacement has the number of the replica that it replaces.
type Replica struct {
	ID      string
	Number  int // 0: the job of its release
	Release int

	Stable  bool // it has been healthy for long enough to get requests
	Serving bool // it was admitted to get requests
	Ready   bool // it serves, is healthy, and is published
	Failed  bool // it has crashed or turned unhealthy, which fails a release that is being rolled out
	Done    bool // a job has succeeded
	Dead    bool // it will not run again, and is due to be replaced
	Ending  bool // it is being removed
	// Abandoned reports that the release of a job has failed.
	Abandoned bool
	// Unreachable reports that its node is silent, so that the other fields may be out of date.
	Unreachable bool
	// Move reports that it is to be replaced on another node, because its own is lost or drained. It stays until then.
	Move bool
	// Fenced reports that an Unreachable replica cannot run any more, or that an operator has given it up.
	Fenced bool
}

// Kind is the kind of a step. Its text is also the name of a failpoint.
type Kind string

// The kinds of steps.
const (
	Fence    Kind = "fence"    // the lease of a removed replica has expired; Next does not return it
	Fail     Kind = "fail"     // the target has failed: return to the current release
	Prepare  Kind = "prepare"  // the job has succeeded
	Retire   Kind = "retire"   // withdraw, drain and remove a replica
	Admit    Kind = "admit"    // let a replica get requests
	Start    Kind = "start"    // create a replica or a job
	Complete Kind = "complete" // the target becomes the current release
)

// Step is one action.
type Step struct {
	Kind    Kind
	ID      string // of the replica; empty for Start and Complete, and for Fail at the deadline
	Number  int    // Start; for Retire, only if the replica makes room for its replacement
	Release int    // Start only
}

// Next returns the next steps. They are of one kind and independent of each other. It returns none when the app has to
// wait or is as it should be.
func Next(a App) []Step {
	p := survey(a)
	for _, phase := range []func() []Step{p.judge, p.retire, p.admit, p.start, p.stopFirst, p.conclude} {
		if steps := phase(); len(steps) > 0 {
			return steps
		}
	}
	return nil
}

// rolling reports whether a rollout is in progress. It waits while there is no replica by which to judge the target.
func (p *position) rolling() bool { return p.Target != p.Current && p.Replicas > 0 }

// migrating reports whether the job of the target is still to succeed, or that of another release still runs.
func (p *position) migrating() bool { return !p.Prepared || len(p.slots[0].old) > 0 }

// held reports whether the rollout may not begin to replace a replica. Missing ones are of the current release then.
func (p *position) held() bool { return p.rolling() && (p.Paused || p.migrating()) }

// judge ends a rollout whose replica or job has failed, and notes a job that has succeeded.
func (p *position) judge() []Step {
	if !p.rolling() {
		return nil
	}
	for number, s := range p.slots {
		switch r := s.fresh; {
		case r == nil, number == 0 && p.Prepared:
		case r.Done:
			return []Step{{Kind: Prepare, ID: r.ID}}
		case r.Failed:
			return []Step{{Kind: Fail, ID: r.ID}}
		}
		for _, r := range s.moving {
			if r.Release == p.Target && r.Failed {
				return []Step{{Kind: Fail, ID: r.ID}}
			}
		}
	}
	return nil
}

// retire removes the replicas that are no longer needed.
func (p *position) retire() (steps []Step) {
	remove := func(r *Replica) { steps = append(steps, Step{Kind: Retire, ID: r.ID}) }
	for _, r := range p.shed() {
		remove(r)
	}
	jobs := &p.slots[0]
	if job := jobs.fresh; job != nil && (p.Prepared || hasEnded(job)) {
		remove(job)
	}
	for _, job := range jobs.old {
		// The job of a release that was overtaken may be half-way through a migration, so it continues.
		if hasEnded(job) || job.Abandoned {
			remove(job)
		}
	}
	for _, s := range p.slots[1:] {
		if r := s.fresh; r != nil && r.Dead {
			remove(r)
		}
		for _, r := range append(s.obsolete(&p.App), s.spare...) {
			remove(r)
		}
		kept := p.keeper(&s)
		for _, r := range s.old {
			if r != kept {
				remove(r)
			}
		}
	}
	return steps
}

// shed returns the surplus replicas to remove now. Ready ones leave a third at a time, the highest numbers first,
// because `muster render` refuses to drop more than half of the entries at once. The last ready replica stays,
// unless it is Dead, as it is before a migration.
func (p *position) shed() (leave []*Replica) {
	if p.Replicas == 0 {
		return p.surplus
	}
	ready := 0
	for _, r := range p.Have {
		if r.Ready {
			ready++
		}
	}
	most := min(max(ready/3, 1), ready-1)
	if p.leaving > 0 {
		most = 0
	}
	slices.SortStableFunc(p.surplus, func(a, b *Replica) int { return b.Number - a.Number })
	for _, r := range p.surplus {
		if r.Ready {
			most--
		}
		if r.Dead || !r.Ready || most >= 0 {
			leave = append(leave, r)
		}
	}
	return leave
}

// keeper returns the old replica that has to stay until its replacement is ready, or nil.
func (p *position) keeper(s *slot) (kept *Replica) {
	if s.fresh != nil && s.fresh.Ready {
		return nil
	}
	drained := s.bestDrained(p.Target)
	covered := drained != nil && drained.Ready
	for _, r := range s.old {
		takesRequests := r.Serving && (r.Ready || !covered)
		isHeld := p.held() && r.Release == p.Current
		isNeeded := takesRequests || isHeld
		if r.Dead || !isNeeded {
			continue
		}
		isReadier := kept != nil && r.Ready && !kept.Ready
		if kept == nil || isReadier {
			kept = r
		}
	}
	return kept
}

// admit lets stable replicas get requests. retire has removed the ones that should get none.
func (p *position) admit() (steps []Step) {
	for _, s := range p.slots[1:] {
		for _, r := range s.live() {
			wanted := !r.Move || r.Release == p.Target || r.Release == p.Current
			if r.Stable && !r.Serving && wanted {
				steps = append(steps, Step{Kind: Admit, ID: r.ID})
			}
		}
	}
	return steps
}

// start creates the job, the missing replicas, and as many replacements as Surge allows.
func (p *position) start() (steps []Step) {
	add := func(number, release int) {
		steps = append(steps, Step{Kind: Start, Number: number, Release: release})
	}
	if p.mayStartJob() {
		add(0, p.Target)
	}
	release := p.Target
	if p.held() {
		release = p.Current
	}
	awaitsJob := p.runsJobAlone() && p.rolling()
	if release == 0 || awaitsJob {
		return steps
	}
	extra := 0
	for _, s := range p.slots[1:] {
		extra += max(len(s.live())+s.ending-1, 0)
	}
	for number, s := range p.slots {
		if p.held() && p.MostCurrent > 0 && number > p.MostCurrent {
			break
		}
		if number > 0 && p.isVacant(&s) && !p.NoRoom[number] {
			add(number, release)
			extra += min(s.ending, 1)
		}
	}
	for _, number := range p.outdated() {
		if extra < p.Surge && !p.NoRoom[number] {
			add(number, release)
			extra++
		}
	}
	return steps
}

// runsJobAlone reports whether no replica may run beside the job, because the app was stopped before the rollout.
func (p *position) runsJobAlone() bool { return p.Baseline == 0 && p.migrating() }

// mayStartJob reports whether the target needs its job, and nothing is in the way of it.
func (p *position) mayStartJob() bool {
	if !p.rolling() || p.Prepared || p.Paused {
		return false
	}
	jobs := &p.slots[0]
	hasJob := len(jobs.live())+jobs.ending > 0
	awaitsReplicas := p.runsJobAlone() && p.ending() > 0
	return !hasJob && !awaitsReplicas && !p.NoRoom[0]
}

// isVacant reports whether a slot lacks a replica, and a new one need not wait for its predecessor.
func (p *position) isVacant(s *slot) bool {
	switch {
	case len(s.live()) > 0, s.unfenced > 0:
		return false
	case p.Exclusive && len(s.moving) > 0:
		return false
	}
	// Without surge, a replica waits for its predecessor's volumes and room. So does every replica that a held rollout
	// starts: it runs the current release, which may write to a volume even if the target has none and allows a surge.
	maySurge := p.Surge > 0 && !p.held()
	return maySurge || s.ending == 0
}

// ending returns the number of replicas and jobs that are being removed, on nodes that answer.
func (p *position) ending() int {
	n := p.leaving
	for _, s := range p.slots {
		n += s.ending
	}
	return n
}

// outdated returns the numbers of the old and the moving replicas whose replacement can begin. Ready ones come last.
func (p *position) outdated() []int {
	isFirstRolloutHeld := p.held() && p.Current == 0
	if p.Target == 0 || isFirstRolloutHeld {
		return nil
	}
	var ready, others []int
	for number, s := range p.slots {
		switch live := s.live(); {
		case number == 0 || s.fresh != nil || len(live) == 0:
		case p.held() && len(s.old) > 0:
		case live[0].Ready:
			ready = append(ready, number)
		default:
			others = append(others, number)
		}
	}
	return append(others, ready...)
}

// stopFirst removes old replicas before their replacements start, as far as Unavailable allows.
func (p *position) stopFirst() (steps []Step) {
	if p.Unavailable == 0 {
		return nil
	}
	ready, serving := 0, 0
	for _, s := range p.slots[1:] {
		all := slices.Concat(s.staying(), s.moving)
		if slices.ContainsFunc(all, isReady) {
			ready++
		}
		if slices.ContainsFunc(all, func(r *Replica) bool { return r.Serving }) {
			serving++
		}
	}
	// Replicas that never had room do not count as unavailable.
	floor := min(max(p.Baseline, serving), p.Replicas) - p.Unavailable
	if p.Target == p.Current { // Baseline is out of date, and a drain must not wait for replicas without room
		floor = p.Replicas - p.roomless() - p.Unavailable
	}
	for _, number := range p.outdated() {
		r := p.slots[number].live()[0]
		isReplaceable := !r.Unreachable && !p.NoRoomInstead[number]
		isNeeded := r.Ready && ready <= floor
		if !isReplaceable || isNeeded || len(steps) == p.Unavailable {
			continue
		}
		if r.Ready {
			ready--
		}
		steps = append(steps, Step{Kind: Retire, ID: r.ID, Number: number})
	}
	return steps
}

// roomless returns the number of missing replicas that have no room.
func (p *position) roomless() (n int) {
	for number, s := range p.slots {
		if number > 0 && len(s.live()) == 0 && p.NoRoom[number] {
			n++
		}
	}
	return n
}

// conclude completes the rollout, or fails it at its deadline. A rollout can complete although some replicas have no
// room, and an app's first rollout waits for room beyond its deadline. The deadline does not end a drain.
func (p *position) conclude() []Step {
	if !p.rolling() {
		return nil
	}
	ready, open := 0, 0
	for number, s := range p.slots {
		switch {
		case number == 0:
			if p.migrating() && !p.NoRoom[0] {
				open++
			}
		case slices.ContainsFunc(s.live(), func(r *Replica) bool { return r.Ready && r.Release == p.Target }):
			ready++
		case len(s.live()) > 0:
			open++
		case p.Prepared && !p.NoRoom[number]: // its replica is about to start
			open++
		}
	}
	isLate := p.Overdue && !p.Paused && p.ending() == 0
	mayWaitForRoom := open == 0 && p.Current == 0
	switch {
	case p.Prepared && open == 0 && ready >= min(max(p.Baseline, 1), p.Replicas):
		return []Step{{Kind: Complete}}
	case isLate && !mayWaitForRoom:
		return []Step{{Kind: Fail}}
	}
	return nil
}
