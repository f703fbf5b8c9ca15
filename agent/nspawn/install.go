package nspawn

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/supervisor"
	"github.com/muster-cloud/muster/model"
)

// Defaults of driver.Artifact.
const (
	artifactBytes   = 4 << 30
	artifactEntries = 100_000
)

// Install implements driver.Artifacts. A process inside the machine, with its root and limits, unpacks the artifact. So
// links and mounts that root has made in the machine cannot lead out of it.
func (d *Driver) Install(ctx context.Context, a driver.Artifact) (driver.Installed, error) {
	if err := a.Validate(); err != nil {
		return driver.Installed{}, err
	}
	o := supervisor.InstallOrder{Name: a.Name, FileName: a.FileName, Unpacked: a.Unpacked, Entries: a.Entries}
	o.SHA256 = a.SHA256
	if model.CheckName("fileName", o.FileName) != nil {
		o.FileName = "app"
	}
	if o.Unpacked <= 0 {
		o.Unpacked = artifactBytes
	}
	if o.Entries <= 0 {
		o.Entries = artifactEntries
	}
	news, err := d.installing(ctx, a.Machine, o, a.File)
	return news.Installed, err
}

var _ driver.ArtifactFinder = (*Driver)(nil)

// FindArtifact implements driver.ArtifactFinder. It works inside the machine too.
func (d *Driver) FindArtifact(ctx context.Context, machine, name string) (sha256 string, found bool, err error) {
	if err := model.CheckName("name", name); err != nil {
		return "", false, err
	}
	news, err := d.installing(ctx, machine, supervisor.InstallOrder{Name: name, Find: true}, nil)
	return news.SHA256, news.Found, err
}

// Uninstall implements driver.Artifacts. It works inside the machine too.
func (d *Driver) Uninstall(ctx context.Context, machine, name string) error {
	if err := model.CheckName("name", name); err != nil {
		return err
	}
	_, err := d.installing(ctx, machine, supervisor.InstallOrder{Name: name, Gone: true}, nil)
	return err
}

// installing carries out an order in a running machine. Orders for the same artifact run one after the other.
func (d *Driver) installing(
	ctx context.Context, name string, o supervisor.InstallOrder, from *os.File,
) (supervisor.InstallNews, error) {
	unlock, err := d.keys.lock(ctx, name+".install."+o.Name) // no process has this name: it would have one dot
	if err != nil {
		return supervisor.InstallNews{}, err
	}
	defer unlock()
	r, p, err := d.runningMachine(ctx, name)
	if err != nil {
		return supervisor.InstallNews{}, err
	}
	o.Leader, o.Group = p.Leader, r.Group.Below("install-"+rand.Text())
	o.ReadOnly = machine.OrZero(r.Spec.Runtime.ReadOnly)
	news, err := d.install(ctx, o, from)
	switch {
	case ctx.Err() != nil:
		return supervisor.InstallNews{}, ctx.Err()
	case err != nil:
		return supervisor.InstallNews{}, fmt.Errorf("unpack %s in %s: %w", o.Name, name, err)
	case news.Refused != "":
		return supervisor.InstallNews{}, model.Errorf(model.Invalid, "%s", news.Refused)
	case news.Full:
		return supervisor.InstallNews{}, &model.Error{
			Code: model.Limit, Err: unix.ENOSPC,
			Message: fmt.Sprintf("unpack %s in %s: %s: free some space on the instance's disk, "+
				"or use an instance with a larger disk", o.Name, name, news.Failed),
		}
	case news.Failed != "":
		return supervisor.InstallNews{}, fmt.Errorf("unpack %s in %s: %s", o.Name, name, news.Failed)
	}
	return news, nil
}

// install runs the process that unpacks, and stops it when ctx ends.
func (d *Driver) install(
	ctx context.Context, o supervisor.InstallOrder, from *os.File,
) (news supervisor.InstallNews, err error) {
	cmd, sealed, err := d.shimCommand(supervisor.VerbInstall, "-")
	if err != nil {
		return news, err
	}
	defer sealed.Close()
	given, err := machine.WriteOrder(o)
	if err != nil {
		return news, err
	}
	defer given.Close()
	told, tells, err := os.Pipe()
	if err != nil {
		return news, err
	}
	defer told.Close()
	if cmd.ExtraFiles = []*os.File{given, tells}; from != nil {
		cmd.Stdin = from
	}
	if err := errors.Join(cmd.Start(), tells.Close()); err != nil {
		return news, err
	}
	stop := context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(unix.SIGTERM) })
	defer stop()
	text, err := io.ReadAll(io.LimitReader(told, 1<<20))
	if err == nil && len(text) == 0 {
		err = errors.New("the process that unpacks it was killed; the instance may be out of memory")
	}
	if err == nil {
		err = json.Unmarshal(text, &news)
	}
	if ended := cmd.Wait(); err != nil {
		err = errors.Join(err, ended)
	}
	return news, errors.Join(err, o.Group.Remove())
}
