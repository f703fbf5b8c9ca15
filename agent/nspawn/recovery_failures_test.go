package nspawn_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/agent/network"
	"github.com/muster-cloud/muster/agent/nspawn"
)

func TestWatch_PausesAfterAFailedRecovery(t *testing.T) {
	h := newHost(t)
	first, spec := h.open(), h.spec("stuck", "sleep 600")
	defer remove(t, first)
	run(t, first, spec)
	_, err := first.Stop(t.Context(), spec.Machine, 0)
	// A directory with content in the place of its network namespace cannot be released.
	obstacle := network.Namespace(spec.Machine)
	defer os.RemoveAll(obstacle)
	released := filepath.Join(h.state, "machines", spec.Machine, "released")
	if err := errors.Join(err, os.MkdirAll(obstacle+"/content", 0o700), os.Remove(released)); err != nil {
		t.Fatal(err)
	}

	var log strings.Builder
	d := nspawn.New(nspawn.Options{StateDir: h.state, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	changes, lists := d.Watch(ctx), 0
	for more := true; more; _, more = <-changes { // as an agent does
		lists++
		if _, err := d.List(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if logged := strings.Count(log.String(), "could not be recovered"); lists > 5 || logged != 1 {
		t.Errorf("%d attempts and %d lines in the log", lists, logged)
	}
}
