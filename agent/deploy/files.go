package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/artifact"
	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/proc"
	"github.com/muster-cloud/muster/internal/sys/delay"
	"github.com/muster-cloud/muster/model"
)

// fetchTries is the maximum number of attempts to fetch an artifact that is unavailable. The pause between them
// doubles.
const fetchTries = 4

const (
	firstFetchPause   = time.Second
	longestFetchPause = 15 * time.Second
)

// deploy installs the service's files in its instance. It returns false if the desired state changes meanwhile or ctx
// ends.
func (u *unit) deploy(ctx context.Context, w wanted) (done bool, err error) {
	p, err := u.begun(ctx, w)
	if err != nil {
		return true, err
	}
	// A replica that gets no requests yet may have lost its hooks with an earlier agent.
	u.hooks.postStartDue = len(w.service.Runtime.PostStart) > 0 && (p == nil || w.service.Standby)
	if p != nil { // an earlier agent deployed it
		u.adopted = p.State != driver.Exited
		u.madeOf(proc.Artifact(*p))
		return true, nil
	}
	if w.service.DeployURL == "" {
		return true, nil
	}
	u.look() // settle must not wait for the download
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := u.whenever(work, w, cancel)
	defer stop()
	retry := delay.Backoff{First: firstFetchPause, Max: longestFetchPause}
	for try := 1; ; try++ {
		err = u.ensureFiles(work, w, try)
		if work.Err() != nil {
			return false, nil
		}
		if again, err := retryFetch(w.service.DeployURL, try, err); !again {
			return true, err
		}
		u.tell(w, model.ServiceReportInput{Status: model.ServiceDeploying, Health: u.unsettled(), Reason: "retrying: " + model.Printable(err.Error(), 500)})
		if !delay.Sleep(work, retry.Next()) {
			return false, nil
		}
	}
}

// ensureFiles installs the artifact unless the instance has it. Its directory is the default working directory, so
// installing it again would delete what the service has written there.
func (u *unit) ensureFiles(ctx context.Context, w wanted, try int) error {
	checksum := u.artifact()
	switch installed, err := u.isInstalled(ctx, w, checksum); {
	case err != nil:
		return unavailableIfStopped(err)
	case installed:
		u.madeOf(checksum)
		return nil
	}
	if try == 1 { // later, the report keeps the last failure
		reason := "fetching " + w.service.DeployURL
		if u.m.o.Fetch.Keeps(u.artifact()) {
			reason = "unpacking its files from the node's cache"
		}
		u.tell(w, model.ServiceReportInput{Status: model.ServiceDeploying, Health: u.unsettled(), Reason: reason})
	}
	return u.install(ctx, w)
}

// isInstalled reports whether the instance has the service's artifact with a checksum; false if that is empty.
func (u *unit) isInstalled(ctx context.Context, w wanted, checksum string) (bool, error) {
	finder, ok := u.m.o.Driver.(driver.ArtifactFinder)
	if !ok || checksum == "" {
		return false, nil
	}
	recorded, found, err := finder.FindArtifact(ctx, w.machine, string(u.id))
	if err != nil || !found {
		return false, err
	}
	if recorded != "" {
		return recorded == checksum, nil
	}
	// Older agents recorded nothing, but the server never changes the artifact of a service. Before the first start,
	// the directory can only be another service's, from the image or a volume.
	isFirstStart := w.service.Generation == 1 && u.m.isFirstMachine(w.machine)
	return !isFirstStart, nil
}

// unavailableIfStopped returns UNAVAILABLE, which is retried, for a driver's error about a machine that does not run.
func unavailableIfStopped(err error) error {
	if errors.Is(err, driver.ErrNotFound) || model.CodeOf(err) == model.Conflict {
		return model.Errorf(model.Unavailable, "its instance does not run: %w", err)
	}
	return err
}

// retryFetch reports whether to retry after an attempt has ended with err, and adds the next step to a final
// error. Uploads are retried without limit, so that a restart of the server fails no service.
func retryFetch(from string, try int, err error) (bool, error) {
	code, uploaded := model.CodeOf(err), model.UploadChecksum(from) != ""
	switch {
	case code == model.Unavailable && (try < fetchTries || uploaded && !errors.Is(err, unix.ENOSPC)):
		return true, err
	case code != model.Unavailable && code != model.NotFound:
		return false, err
	case uploaded:
		return false, fmt.Errorf("%w, then restart the service", err)
	}
	return false, fmt.Errorf("%w: make the URL available to this node, then restart the service", err)
}

// fetch returns the artifact at a URL, which may name an upload.
func (u *unit) fetch(ctx context.Context, from string) (*artifact.Fetched, error) {
	if checksum := model.UploadChecksum(from); checksum != "" && u.m.o.Uploads != nil {
		return u.m.o.Fetch.FetchUpload(ctx, u.m.o.Uploads, checksum)
	}
	return u.m.o.Fetch.Fetch(ctx, from, u.artifact())
}

// unsettled returns the health to report while the service is being deployed.
func (u *unit) unsettled() model.ServiceHealth {
	if u.mending {
		return model.HealthBad
	}
	return model.HealthUnknown
}

// begun returns the process of the desired generation; nil: it was never started. If there is one, the service's files
// are in place.
func (u *unit) begun(ctx context.Context, w wanted) (*driver.ProcessStatus, error) {
	p, found, err := driver.FindProcess(ctx, u.m.processes, w.ref())
	if err != nil {
		return nil, fmt.Errorf("list the processes: %w", err)
	}
	if found && proc.Generation(p) == w.service.Generation {
		return &p, nil
	}
	return nil, nil
}

// artifact returns the SHA-256 checksum of the service's artifact: the configured one, or else that of the first
// download. Empty: it is not known yet, or the service needs no artifact.
func (u *unit) artifact() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.want.service
	if s == nil || s.Desired == model.WantTerminated || s.DeployURL == "" {
		return ""
	}
	return cmp.Or(s.SHA256, model.UploadChecksum(s.DeployURL), u.made)
}

// madeOf records the checksum of the service's artifact.
func (u *unit) madeOf(checksum string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.made = checksum
}

// whenever cancels work as soon as the desired state differs from w. It receives the unit's wake-ups until stop is
// called, which then wakes the unit in case it missed one.
func (u *unit) whenever(work context.Context, w wanted, cancel context.CancelFunc) (stop func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-work.Done():
				return
			case <-u.woken:
				now := u.wanted()
				if now.service == nil || now.service.Generation != w.service.Generation || now.service.Desired != w.service.Desired || now.machine != w.machine || !now.running {
					cancel()
					return
				}
			}
		}
	}()
	return func() {
		cancel()
		<-done
		u.nudge()
	}
}

// install fetches the files and unpacks them in the instance. If the disk is full, it evicts the artifacts that are not
// in use from the cache and tries once more.
func (u *unit) install(ctx context.Context, w wanted) error {
	installer, ok := u.m.o.Driver.(driver.Artifacts)
	if !ok {
		return model.Errorf(model.Invalid, "this node cannot install files in instances")
	}
	select {
	case u.m.fetches <- struct{}{}:
		defer func() { <-u.m.fetches }()
	case <-ctx.Done():
		return ctx.Err()
	}
	err := u.bring(ctx, w, installer)
	if errors.Is(err, unix.ENOSPC) {
		freed, releaseErr := u.m.o.Fetch.Release(u.m.used())
		if releaseErr != nil {
			u.m.o.Logger.Warn("the disk is full, and unused artifacts could not be removed", "err", releaseErr)
		}
		if freed > 0 {
			err = u.bring(ctx, w, installer)
		}
	}
	return err
}

// bring makes one attempt to fetch, unpack and cache the files.
func (u *unit) bring(ctx context.Context, w wanted, installer driver.Artifacts) error {
	fetched, err := u.fetch(ctx, w.service.DeployURL)
	if err != nil {
		return err
	}
	defer func() { _ = fetched.Close() }()
	installed, err := installer.Install(ctx, driver.Artifact{
		Machine:  w.machine,
		Name:     string(u.id),
		File:     fetched.File,
		FileName: fileName(w.service.DeployURL),
		SHA256:   fetched.SHA256,
	})
	if err != nil {
		return unavailableIfStopped(err)
	}
	if installed.Executable == "" && len(w.service.Command) == 0 {
		if err := u.uninstall(ctx, w); err != nil { // a restart would take it for usable
			return err
		}
		return model.InvalidField("command",
			"%s is an archive: set the command that runs one of its files", w.service.DeployURL)
	}
	u.madeOf(fetched.SHA256)
	if err := u.m.o.Fetch.Keep(fetched, u.m.used()); err != nil {
		u.m.o.Logger.Warn("the files of a service were not cached; the next service downloads them again",
			"service", u.id, "err", err)
	}
	return nil
}

// uninstall deletes the files. If the instance does not run, they remain until the instance is removed.
func (u *unit) uninstall(ctx context.Context, w wanted) error {
	installer, ok := u.m.o.Driver.(driver.Artifacts)
	if !ok || w.service.DeployURL == "" || !w.running {
		return nil
	}
	err := installer.Uninstall(ctx, w.machine, string(u.id))
	if errors.Is(err, driver.ErrNotFound) || model.CodeOf(err) == model.Conflict {
		return nil
	}
	return err
}

// fileName returns the name of an executable that is not in an archive: the last element of its URL, or app if that is
// no valid name.
func fileName(from string) string {
	u, err := url.Parse(from)
	if err != nil {
		return "app"
	}
	if name := path.Base(u.Path); model.CheckName("name", name) == nil {
		return name
	}
	return "app"
}
