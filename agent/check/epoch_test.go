package check_test

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/agent/check"
	"github.com/muster-cloud/muster/model"
)

func TestChecker_PassingChecksJoinTheEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		epoch := time.Now()
		var seconds []float64
		dial := func(context.Context, string, string) (net.Conn, error) {
			seconds = append(seconds, time.Since(epoch).Seconds())
			conn, _ := net.Pipe()
			return conn, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 35*time.Second)
		defer cancel()
		tcp := model.Check{Name: "tcp", Kind: model.TCPCheck, Tries: 1}
		tcp.InitialDelay = 3 * time.Second
		tcp.Interval = 10 * time.Second
		tcp.Timeout = time.Second
		err := check.New(check.Options{Checks: []model.Check{tcp}, Probe: check.Probe{Port: 80, Dial: dial}, Epoch: epoch}).Run(ctx)
		if want := []float64{3, 13, 20, 30}; err != nil || !slices.Equal(seconds, want) {
			t.Errorf("it ran at %v, want %v: %v", seconds, want, err)
		}
	})
}
