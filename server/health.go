package server

import (
	"fmt"
	"net/http"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/internal/sys/diskreserve"
)

// healthz responds with 200 as long as the process runs.
func healthz() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writeProbe(w, http.StatusOK, "ok")
	})
}

// readyz responds with 200 if the server accepts mutations, else with 503 and the reason. ready returns nil if it does.
func readyz(ready func() error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := ready(); err != nil {
			writeProbe(w, http.StatusServiceUnavailable, err.Error())
			return
		}
		writeProbe(w, http.StatusOK, "ready")
	})
}

func writeProbe(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = fmt.Fprintln(w, text)
}

// writable returns an error if the database cannot be written.
func writable(dir string) error {
	if err := unix.Access(dir, unix.W_OK); err != nil {
		return fmt.Errorf("the data directory %s cannot be written: %w", dir, err)
	}
	disk, err := diskreserve.Measure(dir)
	if err != nil {
		return fmt.Errorf("cannot read the free space of the disk of %s: %w", dir, err)
	}
	if disk.Free < diskreserve.CommitMargin {
		return fmt.Errorf("the disk of %s has %d KiB left; free some space there", dir, disk.Free>>10)
	}
	return nil
}
