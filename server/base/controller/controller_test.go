package controller_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/watch"
)

// A pass runs at the start, after the delay that the last pass returned, and after a wake-up plus a rest.
func TestLoop_RunsWhenWokenAndWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var passes []string
		wake := make(chan struct{}, 1)
		time.AfterFunc(70*time.Second, func() { wake <- struct{}{} })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		err := controller.Loop{Wake: wake, LongestRest: 3 * time.Second, Pass: func(context.Context) time.Duration {
			passes = append(passes, time.Since(began).String())
			time.Sleep(time.Second)
			return time.Minute
		}}.Run(ctx)
		if want := []string{"0s", "1m1s", "1m13s"}; err != nil || !slices.Equal(passes, want) {
			t.Errorf("the passes began at %v, want %v: %v", passes, want, err)
		}
	})
}

// With Prompt, the first change starts a pass at once, and the changes right after it share one later pass.
func TestLoop_PromptCollectsOnlyLaterChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		hub := watch.New(nil, watch.Options{})
		hub.Reset("epoch", model.Position{}, model.Position{})
		for k := range int64(3) {
			time.AfterFunc(time.Second+time.Duration(k)*time.Millisecond, func() {
				hub.Publish([]*model.Change{{Revision: k + 1, Epoch: "epoch"}})
			})
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var passes []string
		err := controller.Loop{Hub: hub, Prompt: true, Pass: func(context.Context) time.Duration {
			passes = append(passes, time.Since(began).String())
			return time.Hour
		}}.Run(ctx)
		if want := []string{"0s", "1s", "1.02s"}; err != nil || !slices.Equal(passes, want) {
			t.Errorf("the passes began at %v, want %v: %v", passes, want, err)
		}
	})
}

// A signal on Awaited starts a pass at once, whether the loop is idle or pausing after a wake-up.
func TestLoop_AWaitingCallerEndsThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		wake, awaited := make(chan struct{}, 1), make(chan struct{}, 1)
		time.AfterFunc(time.Second, func() { wake <- struct{}{} })
		time.AfterFunc(1005*time.Millisecond, func() { awaited <- struct{}{} })
		time.AfterFunc(2*time.Second, func() { awaited <- struct{}{} })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var passes []string
		err := controller.Loop{Wake: wake, Awaited: awaited, Pass: func(context.Context) time.Duration {
			passes = append(passes, time.Since(began).String())
			return time.Hour
		}}.Run(ctx)
		if want := []string{"0s", "1.005s", "2s"}; err != nil || !slices.Equal(passes, want) {
			t.Errorf("the passes began at %v, want %v: %v", passes, want, err)
		}
	})
}

// passesAfter publishes changes at the given times, and returns when the passes of a loop have begun.
func passesAfter(t *testing.T, loop controller.Loop, changes map[time.Duration]*model.Change) (passes []string) {
	began := time.Now()
	loop.Hub = watch.New(nil, watch.Options{RingSize: 16})
	loop.Hub.Reset("epoch", model.Position{}, model.Position{})
	for at, change := range changes {
		time.AfterFunc(at, func() {
			change.Revision = loop.Hub.Head().Revision + 1
			loop.Hub.Publish([]*model.Change{change})
		})
	}
	loop.Pass = func(context.Context) time.Duration {
		passes = append(passes, time.Since(began).String())
		return time.Hour
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := loop.Run(ctx); err != nil {
		t.Fatal(err)
	}
	return passes
}

func ofRegisteredService() *model.Change {
	return &model.Change{Service: &model.Service{Announced: true}}
}

func ofDeployedService() *model.Change { return &model.Change{Service: &model.Service{}} }

// Most commits change only registered services, which concern few loops. The others sleep through those commits, but
// wake up after each quarter of the ring, so that the ring doesn't lose changes that they have yet to take.
func TestLoop_SleepsThroughChangesOfRegisteredServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		passes := passesAfter(t, controller.Loop{}, map[time.Duration]*model.Change{
			1 * time.Second: ofRegisteredService(),
			2 * time.Second: ofDeployedService(),
			3 * time.Second: ofRegisteredService(),
			4 * time.Second: ofRegisteredService(), // completes a quarter of the ring
			5 * time.Second: ofRegisteredService(),
		})

		if want := []string{"0s", "2.02s", "4.02s"}; !slices.Equal(passes, want) {
			t.Errorf("the passes began at %v, want %v", passes, want)
		}
	})
}

// Gap keeps apart the passes that only registered services cause. The first such pass after a quiet time begins at once,
// and any other change ends the gap.
func TestLoop_KeepsAGapOnlyBetweenChangesOfRegisteredServices(t *testing.T) {
	for name, test := range map[string]struct {
		last       *model.Change
		wantPasses []string
	}{
		"registered": {last: ofRegisteredService(), wantPasses: []string{"0s", "1s", "1.4s"}},
		"deployed":   {last: ofDeployedService(), wantPasses: []string{"0s", "1s", "1.2s"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				loop := controller.Loop{Prompt: true, Gap: 400 * time.Millisecond}

				passes := passesAfter(t, loop, map[time.Duration]*model.Change{
					1000 * time.Millisecond: ofRegisteredService(),
					1100 * time.Millisecond: ofRegisteredService(),
					1200 * time.Millisecond: test.last,
				})

				if !slices.Equal(passes, test.wantPasses) {
					t.Errorf("the passes began at %v, want %v", passes, test.wantPasses)
				}
			})
		})
	}
}
