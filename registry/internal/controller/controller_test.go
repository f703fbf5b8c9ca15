package controller_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/registry/internal/controller"
)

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
