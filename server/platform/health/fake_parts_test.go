package health_test

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// This file has failing versions of the parts that a server gives to its registry.

// lateBackups are the server's own backups, of which none has succeeded. They are late while isLate is set.
type lateBackups struct{ isLate *atomic.Bool }

func (lateBackups) Last() *model.Backup { return nil }

func (b lateBackups) Late() (reason string, since time.Time) {
	if b.isLate.Load() {
		reason = "the place is full"
	}
	return reason, time.Now()
}

// plainBackups are backups of the server that are not encrypted while isPlain is set.
type plainBackups struct {
	*fixture.SlowArchive
	isPlain *atomic.Bool
}

func (b plainBackups) PlainSeries() (place string, isInherited bool) {
	return fixture.When(b.isPlain.Load(), "/srv/backup"), true
}

// expiringAuthority is a certificate authority that expires in an hour while expires is set.
type expiringAuthority struct {
	base.Certificates
	expires *atomic.Bool
}

func (a expiringAuthority) Authorities() []*model.CertificateAuthority {
	if !a.expires.Load() {
		return nil
	}
	return []*model.CertificateAuthority{{Issues: true, NotAfter: time.Now().Add(time.Hour)}}
}

// imageFiles are the server's files of images. Each call of Lost asks isLost whether the image with lostDigest is gone.
type imageFiles struct{ isLost func() bool }

func lostDigest() string { return fixture.Digest("1") }

func (f imageFiles) Lost() (digests []string, since time.Time) {
	if f.isLost() {
		digests = []string{lostDigest()}
	}
	return digests, time.Now()
}

// emptyImageRegistry has no images.
type emptyImageRegistry struct{ base.ImageSource }

func (emptyImageRegistry) Pull(context.Context, base.PullOrder) error {
	return model.Errorf(model.NotFound, "there is no such tag")
}

const tebibyte = 1 << 40

// storeOnLowDisk is a store whose disk has no free space while isLow is set. Its writes succeed.
type storeOnLowDisk struct {
	registry.Store
	isLow *atomic.Bool
}

func (s storeOnLowDisk) CheckDisk(context.Context) (model.Disk, error) {
	if s.isLow.Load() {
		return model.Disk{Free: 0, Size: tebibyte}, nil
	}
	return model.Disk{Free: tebibyte, Size: tebibyte}, nil
}

// storeOnFailingDisk is a store whose disk fails its check while fails is set.
type storeOnFailingDisk struct {
	registry.Store
	fails *atomic.Bool
}

func (s storeOnFailingDisk) CheckDisk(context.Context) (model.Disk, error) {
	disk := model.Disk{Free: tebibyte, Size: tebibyte}
	if s.fails.Load() {
		disk.Failure = "the disk is full"
	}
	return disk, nil
}

// unreadableStore loses the outcome of each commit, and cannot be read, while isBroken is set.
type unreadableStore struct {
	registry.Store
	isBroken *atomic.Bool
}

func (s unreadableStore) Commit(ctx context.Context, batch *model.Batch) error {
	if s.isBroken.Load() {
		return model.ErrOutcomeUnknown
	}
	return s.Store.Commit(ctx, batch)
}

func (s unreadableStore) Load(ctx context.Context) (*model.State, error) {
	if s.isBroken.Load() {
		return nil, io.ErrUnexpectedEOF
	}
	return s.Store.Load(ctx)
}

// newSetFlag returns a flag that is true.
func newSetFlag() *atomic.Bool {
	flag := &atomic.Bool{}
	flag.Store(true)
	return flag
}
