package daemon

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/internal/protocol/removal"
)

// asUnit runs a function that serves on an address. If systemd runs this process as a unit of Type=notify, asUnit
// reports when the process is ready, healthy and stopping. ready can be called again with a new address.
func asUnit(ctx context.Context, log *slog.Logger, run func(ctx context.Context, ready func(net.Addr)) error) error {
	var url atomic.Value // current health endpoint
	serving := make(chan struct{})
	begun := sync.OnceFunc(func() { close(serving) })
	ctx, stop := runBeside(ctx, func(ctx context.Context) {
		select {
		case <-serving:
			defer func() { _, _ = daemon.SdNotify(false, daemon.SdNotifyStopping) }() // runs before the server stops
			notifySystemd(ctx, log, "",
				func(within time.Duration) error { return answers(ctx, url.Load().(string), within) })
		case <-ctx.Done():
		}
	})
	defer stop()
	return run(ctx, func(at net.Addr) {
		url.Store("http://" + reachable(at) + "/healthz")
		begun()
	})
}

// runBeside starts task in a goroutine with the returned context. stop ends that context, and waits for task.
func runBeside(ctx context.Context, task func(context.Context)) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { task(ctx) })
	return ctx, func() {
		cancel()
		running.Wait()
	}
}

// endUnitIfRemoved exits with the code that a unit names in EXIT_CODE_IF_REMOVED, so that systemd does not restart an
// agent or server that its cluster has removed. Their usual codes also stand for faults that pass.
func endUnitIfRemoved(cli *kit.CLI, err error) error {
	text, _ := cli.Std.LookupEnv("EXIT_CODE_IF_REMOVED")
	code, invalid := strconv.Atoi(text)
	if invalid != nil || !removal.Is(err) {
		return err
	}
	_, _ = io.WriteString(cli.Std.Err, exit.FormatError(err))
	return exit.Status(code)
}

// whileWaiting runs work that may have to wait for a server and then sends to waiting. From that moment, a systemd unit
// counts as ready, so that `systemctl start` and the boot do not wait for another machine.
func whileWaiting(ctx context.Context, log *slog.Logger, work func(waiting chan<- struct{}) error) error {
	begun := make(chan struct{}, 1)
	_, stop := runBeside(ctx, func(ctx context.Context) {
		select {
		case <-begun:
			notifySystemd(ctx, log, "waiting for the server", func(time.Duration) error { return nil })
		case <-ctx.Done():
		}
	})
	defer stop()
	return work(begun)
}

// notifySystemd reports this process as ready, with a status text, and as healthy until ctx ends.
func notifySystemd(ctx context.Context, log *slog.Logger, status string, well func(within time.Duration) error) {
	told, err := daemon.SdNotify(false, daemon.SdNotifyReady+"\nSTATUS="+status)
	if err != nil {
		log.Warn("cannot notify systemd that this process is ready", "err", err)
	}
	if !told {
		return
	}
	interval, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("cannot read the settings of systemd's watchdog", "err", err)
	}
	if interval <= 0 {
		<-ctx.Done()
		return
	}
	tick := time.NewTicker(interval / 3)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := well(interval / 3); err != nil {
			log.Warn("this process fails its own health check; systemd's watchdog will restart it", "err", err)
			continue
		}
		if _, err := daemon.SdNotify(false, daemon.SdNotifyWatchdog); err != nil {
			log.Warn("cannot notify systemd's watchdog", "err", err)
		}
	}
}

// answers requests url on a new connection. Any response counts.
func answers(ctx context.Context, url string, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	_, _ = io.CopyN(io.Discard, response.Body, 1<<10) // any response counts
	return response.Body.Close()
}
