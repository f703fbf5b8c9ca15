package volumes

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/volumecopy"
	"github.com/muster-cloud/muster/internal/sys/diskreserve"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/volume/volumedir"
	"github.com/muster-cloud/muster/internal/volume/volumetar"
	"github.com/muster-cloud/muster/model"
)

// mountSmallDisk returns a disk with plenty of bytes and some inodes; 0: it does not count them. Its volume mail has a
// number of empty files.
func mountSmallDisk(t *testing.T, inodes, files int) string {
	dir := t.TempDir()
	if err := unix.Mount("muster-test", dir, "tmpfs", 0, fmt.Sprint("size=1g,nr_inodes=", inodes)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	err := os.Mkdir(dir+"/mail", 0o700)
	for k := range files {
		err = errors.Join(err, os.WriteFile(fmt.Sprint(dir, "/mail/", k), nil, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestDiskReserve_LocalCopiesLeaveInodes(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	for name, c := range map[string]struct {
		inodes, files int
		isHeld        bool
		want          error
	}{
		"room for a restore too": {1000, 200, true, nil},
		"room for one copy":      {1000, 400, false, nil},
		"no room":                {1000, 600, false, errNoCopy},
		"no limit":               {0, 600, true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			order := &model.VolumeTask{Volumes: []model.JobVolume{{Name: "mail", As: "rehearsed"}}}
			task := &volumeTask{VolumeTask: order, dir: mountSmallDisk(t, c.inodes, c.files)}
			for _, method := range []copyMethod{clonedFiles, changedFiles, allFiles} {
				planned, err := new(Part).planCopies(task, []*volumeCopy{{name: "mail"}}, method)
				if !errors.Is(err, c.want) || planned[0].isHeld != c.isHeld {
					t.Errorf("method %d: held %t, %v", method, planned[0].isHeld, err)
				}
			}
		})
	}
}

func TestDiskReserve_CopiesEndWhenInodesRunLow(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	dir := mountSmallDisk(t, 1000, 990)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := awaitLowRoom(ctx, dir, allFiles); !errors.Is(err, errNoCopy) {
		t.Errorf("a backup: %v", err)
	}
	err := diskreserve.WhileInodesLast(ctx, dir, func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	if model.CodeOf(err) != model.Limit {
		t.Errorf("a restore: %v", err)
	}
}

func TestDiskReserve_TransfersLeaveInodes(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	const files = 600
	from := mountSmallDisk(t, 0, files) + "/mail"
	for name, transfer := range map[string]func(to string) error{
		"move": func(to string) error {
			source := &volumecopy.Source{
				Locate: func(context.Context, string, bool) (string, error) { return from, nil },
				Now:    time.Now,
			}
			call := func(ctx context.Context, request []byte) ([]byte, error) { return source.Answer(ctx, request), nil }
			_, err := (&volumecopy.Copy{Volume: "mail", Dir: to, Call: call}).Update(t.Context(), false)
			return err
		},
		"import": func(to string) error {
			var packed bytes.Buffer
			w := tar.NewWriter(&packed)
			for k := range files {
				_ = w.WriteHeader(&tar.Header{Name: fmt.Sprint(k), Mode: 0o600})
			}
			_ = w.Close()
			_, err := volumetar.Unpack(t.Context(), to, &packed)
			return err
		},
		"kept files of a mount point": func(to string) error { return volumedir.Refill{Path: from, Kept: to}.Prepare() },
	} {
		t.Run(name, func(t *testing.T) {
			dir := mountSmallDisk(t, 500, 0)
			if err := transfer(dir + "/mail"); model.CodeOf(err) != model.Limit {
				t.Errorf("it ends with %v", err)
			}
			if err := os.WriteFile(dir+"/of-an-app", nil, 0o600); err != nil {
				t.Error(err)
			}
		})
	}
}
