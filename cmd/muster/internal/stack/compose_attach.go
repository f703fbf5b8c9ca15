package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// attachFlags are the flags of `muster compose up` without -d.
type attachFlags struct {
	lineStyle
	only, except []string
	exitCodeFrom string
	grace        graceFlag

	dependencies, abortOnExit, abortOnFailure bool
}

func (a *attachFlags) declare(f *pflag.FlagSet) {
	a.lineStyle.declare(f, "")
	a.grace.declare(f)
	f.StringArrayVar(&a.only, "attach", nil, "follow only this `SERVICE`; may be repeated")
	f.StringArrayVar(&a.except, "no-attach", nil, "do not follow this `SERVICE`; may be repeated")
	f.BoolVar(&a.dependencies, "attach-dependencies", false, "also follow the dependencies of the named services")
	f.BoolVar(&a.abortOnExit, "abort-on-container-exit", false, "stop the services when one of them exits")
	f.BoolVar(&a.abortOnFailure, "abort-on-container-failure", false, "stop the services when one of them fails")
	f.StringVar(&a.exitCodeFrom, "exit-code-from", "", "abort on exit, and exit with the exit code of this `SERVICE`")
}

func (a *attachFlags) aborts() bool { return a.abortOnExit || a.abortOnFailure || a.exitCodeFrom != "" }

// attachment follows the logs and the exits of services.
type attachment struct {
	*composeUp
	watched []string       // the services whose exits count
	awaited []string       // those of them whose end ends the command
	logs    []*followedLog // of the services whose output is shown
	exits   chan *client.Service
	codes   map[string]int // the first exit code but 0, by service
	cause   string         // the service that has caused the abort
}

// followedLog is the log of a service, with the place up to which it is printed.
type followedLog struct {
	service string
	app     model.AppID
	place   string
}

// deployAttached deploys, and follows the services until they have ended.
func (u *composeUp) deployAttached(ctx context.Context) error {
	t := &attachment{composeUp: u, exits: make(chan *client.Service, 64), codes: map[string]int{}}
	if err := t.chooseServices(ctx); err != nil {
		return err
	}
	u.CLI = withLockedStreams(u.CLI)
	u.live.CLI = u.CLI
	var readers sync.WaitGroup
	reading, stopReading := context.WithCancel(ctx)
	defer readers.Wait()
	defer stopReading()
	synced := make(chan error, 2)
	readers.Go(func() { synced <- t.watchExits(reading, sync.OnceFunc(func() { synced <- nil })) })
	if err := <-synced; err != nil {
		return err
	}
	if err := u.deploy(ctx, u.prepareImages); err != nil {
		return err
	}
	if err := u.startKept(ctx); err != nil {
		return err
	}
	s := u.newStartup()
	s.attached = true
	err := u.live.refresh(ctx)
	if err == nil {
		for _, l := range t.announceLogs() {
			readers.Go(func() { t.printLog(reading, l, true) })
		}
		err = t.follow(ctx, s)
	}
	stopReading()
	readers.Wait()
	if ctx.Err() != nil {
		u.Notify("detached; the services keep running, and muster compose stop stops them")
		return exit.Status(exit.Interrupted)
	}
	for _, l := range t.logs {
		t.printLog(ctx, l, false)
	}
	t.printExits()
	u.live.noteLiveData(ctx, slices.DeleteFunc(slices.Clone(u.live.apps), (*liveApp).mayWrite))
	if err != nil {
		return err
	}
	return t.outcome()
}

// chooseServices also finds the present end of each log.
func (t *attachment) chooseServices(ctx context.Context) error {
	flags := &t.attach
	for _, name := range slices.Concat(flags.only, strings.Fields(flags.exitCodeFrom)) {
		if s := t.project.Service(name); s == nil || s.Name != name {
			return exit.UsageError("%s is not one of the services that this command starts; name it too",
				output.Quote(name))
		}
	}
	for _, s := range t.project.Services {
		named := slices.Contains(flags.only, s.Name)
		if t.isNamed(s) || named || s.Name == flags.exitCodeFrom {
			t.awaited = append(t.awaited, s.Name)
		} else if !flags.dependencies {
			continue
		}
		t.watched = append(t.watched, s.Name)
		shown := *cmp.Or(t.project.Files.Project.Services[s.Name].Attach, new(true))
		isDefault := shown && len(flags.only) == 0
		isAttached := named || isDefault
		if !isAttached || slices.Contains(flags.except, s.Name) {
			continue
		}
		l := &followedLog{service: s.Name}
		t.logs = append(t.logs, l)
		if a := t.live.app(s.Name); a != nil {
			err := t.api.AppLogs(ctx, a.ID, model.LogFilter{}, client.LogOptions{Tail: new(0)}, l.advance)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *followedLog) advance(piece model.AppLogPiece) error {
	l.place = piece.Place
	return nil
}

// announceLogs returns the logs of the services that have replicas.
func (t *attachment) announceLogs() []*followedLog {
	t.logs = slices.DeleteFunc(t.logs, func(l *followedLog) bool { return !t.live.app(l.service).exists() })
	var names []string
	for _, l := range t.logs {
		a := t.live.app(l.service)
		l.app = a.ID
		t.attach.makeRoom(a)
		if r := t.project.Service(l.service).App.Runtime; len(r.PostStart)+len(r.PreStop) > 0 {
			t.Notify("note: the output of the hooks of %s is shown only if they fail", l.service)
		}
		for number := range a.Replicas {
			names = append(names, fmt.Sprint(a.Name, "-", number+1))
		}
	}
	printLine(t.Std.Out, "Attaching to %s", strings.Join(names, ", "))
	t.Notify("Ctrl-C only detaches")
	return t.logs
}

func (t *attachment) printLog(ctx context.Context, l *followedLog, follow bool) {
	o := client.LogOptions{After: l.place, Follow: follow}
	err := t.api.AppLogs(ctx, l.app, model.LogFilter{}, o, func(piece model.AppLogPiece) error {
		for _, note := range piece.Notes {
			t.Notify("%s", output.OneLine(note))
		}
		l.place = piece.Place
		return t.attach.printLines(t.Std.Out, t.Std.Err, piece.Lines)
	})
	if err != nil && ctx.Err() == nil && model.CodeOf(err) != model.NotFound {
		t.Notify("the log of %s is incomplete: %s", l.service, output.OneLine(err.Error()))
	}
}

// watchExits sends each replica whose program ends after synced was called. Polling would miss removed replicas.
func (t *attachment) watchExits(ctx context.Context, synced func()) error {
	type run struct {
		generation int64
		restarts   int
	}
	ended := map[model.ServiceID]*run{}
	filter := &model.ServiceFilter{Project: &t.live.name}
	return t.api.WatchServices(ctx, filter, client.WatchOptions{StartOver: true}, func(e client.Event) error {
		s := e.Service
		if e.Type == model.EventSynced {
			synced()
		}
		isReplica := s != nil && s.Replica != nil && s.Replica.Number != 0
		if !isReplica || !hasExited(s) {
			return nil
		}
		if s.Status == model.ServiceRestarting && s.ExitCode == nil && e.PreviousStatus == e.Status {
			return nil // the pause is over, and the next run begins
		}
		last, now := ended[s.ID], run{s.Generation, s.Restarts}
		ended[s.ID] = &now
		isRepeated := last != nil && *last == now && e.PreviousStatus == e.Status
		isBeingRemoved := last != nil && s.Desired != model.WantRunning
		isKnown := isRepeated || isBeingRemoved
		if e.Type == model.EventChange && !isKnown {
			select {
			case t.exits <- s:
			case <-ctx.Done():
			}
		}
		return nil
	})
}

func hasExited(s *client.Service) bool {
	return s.Status == model.ServiceStopped || s.Status == model.ServiceFailed || s.Status == model.ServiceRestarting
}

// printExits takes the exits that have arrived.
func (t *attachment) printExits() {
	for len(t.exits) > 0 {
		s := <-t.exits
		k := slices.IndexFunc(t.live.apps, func(a *liveApp) bool { return a.ID == s.Replica.AppID })
		if k < 0 {
			continue
		}
		a := t.live.apps[k]
		if !slices.Contains(t.watched, a.service) || s.Replica.Release < plannedRelease(t.result.Plan, a.Name) {
			continue
		}
		printLine(t.Std.Out, "%s exited with code %d", s.Name, exitCodeOf(s))
		if s.Status == model.ServiceRestarting && t.live.hasRestartPolicy(a) && !t.attach.aborts() {
			continue
		}
		t.codes[a.service] = cmp.Or(t.codes[a.service], exitCodeOf(s))
		counts := exitCodeOf(s) != 0 || !t.attach.abortOnFailure
		if t.cause == "" && t.attach.aborts() && counts {
			t.cause = a.service
		}
	}
}

// follow returns when the awaited services have ended, or were stopped because one has.
func (t *attachment) follow(ctx context.Context, s *startup) error {
	started, ended := false, false
	err := t.live.poll(ctx, func() (_ bool, err error) {
		if t.printExits(); t.cause != "" || ended { // one more round lets the last exits arrive
			return true, nil
		}
		if !started {
			if started, err = s.step(ctx); started {
				t.findAddresses(ctx)
				err = t.checkSentFiles(ctx)
			}
		}
		ended = started && !slices.ContainsFunc(t.awaited, t.isAlive)
		return false, err
	})
	if err != nil || t.cause == "" {
		return err
	}
	printLine(t.Std.Err, "Aborting on container exit...")
	apps, err := t.live.selectApps(t.watched)
	if err != nil {
		return err
	}
	if err := t.live.stopApps(ctx, apps, t.attach.grace); err != nil {
		return err
	}
	return t.live.refresh(ctx)
}

func (t *attachment) isAlive(service string) bool {
	a := t.live.app(service)
	if !a.exists() || !a.mayWrite() {
		return false
	}
	return t.codes[service] == 0 || a.ReadyReplicas > 0
}

// outcome returns the exit code that the flags ask for. Without these, it fails if a service has.
func (t *attachment) outcome() error {
	if t.cause != "" {
		return t.exitStatus(cmp.Or(t.attach.exitCodeFrom, t.cause))
	}
	for _, service := range t.watched {
		switch a := t.live.app(service); {
		case a == nil || a.Desired != model.WantRunning:
		case a.Status == model.AppFailed, a.TargetRelease < plannedRelease(t.result.Plan, a.Name):
			return fmt.Errorf("%s: %s", service, t.project.HideSecrets(a.StatusReason))
		case t.codes[service] != 0 && !t.live.hasRestartPolicy(a):
			return fmt.Errorf(`%s has failed, and muster starts it again: run muster compose stop %[1]s, or give it `+
				`restart: "no"`, service)
		}
	}
	return nil
}

func (t *attachment) exitStatus(service string) error {
	if code, known := t.codes[service]; known {
		return exit.Status(code)
	}
	if a := t.live.app(service); a != nil && len(a.replicas) > 0 && hasExited(a.replicas[0]) {
		return exit.Status(exitCodeOf(a.replicas[0]))
	}
	return fmt.Errorf("%s has no exit code, because %s exited first; name only %[1]s after up", service, t.cause)
}
