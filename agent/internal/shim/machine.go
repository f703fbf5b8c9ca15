package shim

import (
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func watchMachine(p Plan) (o Outcome) {
	terms := make(chan os.Signal, 1)
	signal.Notify(terms, unix.SIGTERM)
	tellAgent(p)
	defer p.Dir.KeepBound()()
	stopLease, stopLifetime := KeepLease(p), keepLifetime(p)
	stopSignals := runUntilStopped(func(quit <-chan struct{}) { o.Terminated = handleSignals(p, terms, quit) })
	if nspawn, _ := p.Main.Open(); nspawn >= 0 { // if waiting fails, it counts as ended
		for awaitReadable(-1, FD(nspawn), p.Notices) != FD(nspawn) {
			readNotice(p)
		}
	}
	if p.Child {
		o.Status = reapChild(p.Main)
	}
	stopSignals()
	o.Main = p.Main
	o.Expired, o.Outlived = stopLease(), stopLifetime()
	if exit, ok := readExit(p.Init, time.Second); ok {
		o.Status = &exit.Status
	} else if status := exitStatus(p.Payload.number()); status != nil && (o.Status == nil || o.Status.Exited()) {
		o.Status = status // systemd-nspawn returns 255 after any signal
	} else {
		o.OfNspawn = o.Status != nil
	}
	return o
}

// readNotice reads a message of systemd-nspawn, and tells the agent if the boot is complete.
func readNotice(p Plan) {
	message := make([]byte, 256)
	n, _ := unix.Read(p.Notices.number(), message)
	if !slices.Contains(strings.Split(string(message[:max(n, 0)]), "\n"), "READY=1") {
		return
	}
	_ = os.Remove(p.Dir.path(BootingFile))
	_ = os.Remove(UnsavedRoot + p.Dir.path(BootingFile))
	if lock, err := os.OpenFile(p.Lock, os.O_WRONLY, 0); err == nil { // else the next heartbeat finds out
		_ = lock.Close() // the agent watches for that
	}
}

// handleSignals stops the payload at SIGTERM, and ends a pause that the agent has not ended in time.
func handleSignals(p Plan, terms <-chan os.Signal, quit <-chan struct{}) (terminated bool) {
	woken := make(chan os.Signal, 1)
	signal.Notify(woken, Wake)
	defer signal.Stop(woken)
	for {
		var again <-chan time.Time
		if end, paused := p.PauseEnd.Read(); paused {
			again = time.After(time.Second)
			if BootTime() >= end && p.Group.Thaw() == nil {
				_ = os.Remove(string(p.PauseEnd)) // the next round retries
			}
		}
		select {
		case <-quit:
			return terminated
		case <-terms:
			terminated = true
			_, _ = Terminate(p.Leader, p.StopSignal) // the sender repeats the signal if necessary
		case <-woken:
		case <-again:
		}
	}
}

// Terminate asks the payload to stop, by a signal to process 1. With the signal 0, that is a stub whose children get
// SIGTERM: the payload and orphans. It reports whether there was a process to ask.
func Terminate(leader Process, sig unix.Signal) (bool, error) {
	if sig != 0 {
		return leader.Alive(), leader.Signal(sig)
	}
	children, err := leader.Children()
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	for _, child := range children {
		err = errors.Join(err, child.Signal(unix.SIGTERM))
	}
	return len(children) > 0, err
}
