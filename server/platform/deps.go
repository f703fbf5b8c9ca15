package platform

import (
	"context"

	"github.com/muster-cloud/muster/internal/notify"
	"github.com/muster-cloud/muster/model"
)

// Deps contains the dependencies that the platform has beside base.Deps.
type Deps struct {
	// HasVolumeTarget reports that the server has a place for the backups of volumes.
	HasVolumeTarget bool
	// VolumeTarget describes and changes that place; nil: it cannot be changed.
	VolumeTarget VolumeTarget
	// RolloutStep is called after each committed step of an app, for tests that kill the server. It may be nil.
	RolloutStep func(step, app string)
	// AlertSender delivers alerts; nil: targets are refused.
	AlertSender AlertSender
	// RunCommand runs a command in a service. Without it, a rehearsal that needs it cannot tell.
	RunCommand func(context.Context, model.ServiceID, []string) (exited model.ExecExited, output string, err error)
}

// AlertSender delivers alerts and heartbeats. Each call ends within seconds, and no error contains a part of a URL.
type AlertSender interface {
	// Check returns the scheme of a valid URL. It connects to nothing.
	Check(url string) (scheme string, err error)
	Send(context.Context, notify.Address, *notify.Message) error
	SendHeartbeat(context.Context, notify.Address) error
}

// VolumeTarget is the server's place for the backups of volumes.
type VolumeTarget interface {
	// Describe returns the present place, without HasKey.
	Describe() model.VolumeBackupTarget
	// Test returns an error unless the place can be set, and files can be written, read and deleted there.
	Test(ctx context.Context, in model.SetVolumeBackupTargetInput) error
	// Save stores the place, and uses it from then on.
	Save(ctx context.Context, in model.SetVolumeBackupTargetInput) error
	// SaveWithKey is Save that also stores a new key of the backups. CONFLICT: the place has backups.
	SaveWithKey(ctx context.Context, in model.SetVolumeBackupTargetInput, key string) error
}
