package supervisor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/nspawn/cgroup"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/internal/image/archive"
	"github.com/muster-cloud/muster/internal/volume/upload"
)

// InstallOrder is an artifact to unpack in a machine, or to find or delete there.
type InstallOrder struct {
	ReadOnly bool `json:"readOnly,omitempty"` // the machine has a read-only root

	Leader   machine.Process `json:"leader"`
	Group    cgroup.Group    `json:"group"`
	Name     string          `json:"name"`
	FileName string          `json:"fileName"`
	Unpacked int64           `json:"unpacked"`
	Entries  int             `json:"entries"`
	Gone     bool            `json:"gone"` // delete it
	Find     bool            `json:"find"` // only look for it
	SHA256   string          `json:"sha256"`
}

// InstallNews is the result of an InstallOrder.
type InstallNews struct {
	Installed driver.Installed `json:"installed"`
	Refused   string           `json:"refused"` // problem of the artifact
	Failed    string           `json:"failed"`  // any other problem
	Full      bool             `json:"full"`    // Failed is due to a full disk
	Found     bool             `json:"found"`   // the answer to Find
	SHA256    string           `json:"sha256"`  // of what was found; empty: not recorded
}

// VerbInstall unpacks its standard input in a machine.
const VerbInstall = "install"

// unpackInside is the process that installs, finds or deletes an artifact in a machine.
func unpackInside() error {
	tells := os.NewFile(controlFD, "news")
	defer tells.Close()
	var o InstallOrder
	if err := readOrder(&o); err != nil {
		return err
	}
	// If the instance runs out of memory, the kernel should kill this process before a service. Raising the score needs
	// no privilege.
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM) // so that partial files are deleted
	defer stop()
	var news InstallNews
	err := o.enter(func() (err error) {
		if o.Find {
			news.SHA256, news.Found, err = findArtifact(o.place())
			return err
		}
		if o.Gone {
			return errors.Join(os.RemoveAll(o.place()), os.RemoveAll(o.aside()))
		}
		news.Installed, err = o.install(ctx, os.Stdin)
		return err
	})
	refused, bad := errors.AsType[*archive.Refused](err)
	unfit, wrong := errors.AsType[unfitError](err)
	switch {
	case bad:
		news.Refused = refused.Error()
	case wrong:
		news.Refused = unfit.Error()
	case err != nil:
		news.Failed, news.Full = err.Error(), errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
	}
	return json.NewEncoder(tells).Encode(news)
}

// unfitError says why a file that is no archive cannot be used, and what to do.
type unfitError string

// Error returns the message.
func (e unfitError) Error() string { return string(e) }

// enter runs fn in the machine, within its limits.
func (o *InstallOrder) enter(fn func() error) error {
	here, err := cgroup.Here()
	if err != nil {
		return err
	}
	if err := errors.Join(o.Group.Create(), o.Group.Join(os.Getpid())); err != nil {
		return err
	}
	if o.ReadOnly {
		err = machine.RunInsideAfter(o.Leader, unlockRoot, fn)
	} else {
		err = machine.RunInside(o.Leader, fn)
	}
	return errors.Join(err, here.Join(os.Getpid()), o.Group.Remove())
}

func (o *InstallOrder) place() string { return path.Join(driver.ArtifactsDir, o.Name) }

func (o *InstallOrder) aside() string { return path.Join(driver.ArtifactsDir, ".new-"+o.Name) }

// install unpacks the artifact beside its final place, and then moves it there.
func (o *InstallOrder) install(ctx context.Context, from io.Reader) (done driver.Installed, err error) {
	place, made := o.place(), o.aside()
	if err := os.RemoveAll(made); err != nil { // left by a process that was killed
		return done, err
	}
	if err := os.MkdirAll(made, 0o755); err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(made)) }()
	if done, err = o.unpack(ctx, made, whileWanted(ctx, from)); err != nil {
		return done, err
	}
	if err := recordChecksum(made, o.SHA256); err != nil {
		return done, err
	}
	if err := syncArtifact(made, done.Entries); err != nil {
		return done, err
	}
	done.Dir = place
	if done.Executable != "" {
		done.Executable = path.Join(place, done.Executable)
	}
	return done, exchange(made, place)
}

// reader is a function that implements io.Reader.
type reader func(p []byte) (int, error)

func (r reader) Read(p []byte) (int, error) { return r(p) }

// whileWanted returns a reader that fails after ctx has ended.
func whileWanted(ctx context.Context, from io.Reader) io.Reader {
	return reader(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		return from.Read(p)
	})
}

// exchange swaps a new directory with the one at its final place. If there is none, it only moves the new one there.
func exchange(made, place string) error {
	err := unix.Renameat2(unix.AT_FDCWD, made, unix.AT_FDCWD, place, unix.RENAME_EXCHANGE)
	if errors.Is(err, unix.ENOENT) {
		err = os.Rename(made, place)
	}
	return err
}

// unpack writes the files of the artifact to an empty directory.
func (o *InstallOrder) unpack(ctx context.Context, dir string, from io.Reader) (done driver.Installed, err error) {
	start := make([]byte, 262)
	n, err := io.ReadFull(from, start)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return done, err
	}
	start = start[:n]
	content := io.MultiReader(bytes.NewReader(start), from)
	if bytes.HasPrefix(start, []byte("\x7fELF")) || bytes.HasPrefix(start, []byte("#!")) {
		return o.executable(dir, content)
	}
	if !isArchive(start) {
		return done, unfitError("the file is not an artifact: use a tar file, " +
			"plain or compressed with gzip or zstd, or an executable, " +
			"which is an ELF file or a script that starts with #!")
	}
	sum, err := archive.Unpack(ctx, dir, content,
		archive.Limits{Upload: o.Unpacked, Unpacked: o.Unpacked, Entries: o.Entries, Fixed: true})
	if err != nil {
		return done, err
	}
	done.Unpacked, done.Entries = sum.Unpacked, sum.Entries
	return done, tame(dir)
}

func isArchive(start []byte) bool {
	// The last two are xz and bzip2, which archive.Unpack refuses with advice.
	for _, magic := range []string{"\x1f\x8b", "\x28\xb5\x2f\xfd", "\xfd7zXZ", "BZh"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return true
		}
	}
	return len(start) == 262 && string(start[257:262]) == "ustar"
}

// executable writes the artifact as a single file.
func (o *InstallOrder) executable(dir string, content io.Reader) (done driver.Installed, err error) {
	f, err := os.OpenFile(path.Join(dir, o.FileName), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o755)
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	n, err := io.Copy(f, io.LimitReader(content, o.Unpacked+1))
	if err == nil && n > o.Unpacked {
		err = unfitError(fmt.Sprintf("the executable has more than %d bytes: make it smaller", o.Unpacked))
	}
	return driver.Installed{Executable: o.FileName, Unpacked: n, Entries: 1}, err
}

// tame makes all unpacked files belong to root, readable by everyone and writable only by root. It refuses absolute
// links, because they lead out of the artifact. The files of an uploaded directory get the current time.
func tame(dir string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	now := time.Now()
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if err := root.Lchown(name, os.Geteuid(), os.Getegid()); err != nil { // those of root in the machine
			return err
		}
		if entry.Type() == fs.ModeSymlink {
			target, err := root.Readlink(name)
			if err == nil && strings.HasPrefix(target, "/") {
				return &archive.Refused{
					Entry: name,
					Why: fmt.Sprintf("is a link to %.300q, outside of the artifact: make it relative, or leave it out",
						target),
				}
			}
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if info.ModTime().Unix() == upload.NoTime {
			if err := root.Chtimes(name, now, now); err != nil {
				return err
			}
		}
		mode := info.Mode().Perm()&^0o022 | 0o444
		if info.IsDir() || mode&0o111 != 0 {
			mode |= 0o111
		}
		return chmod(root, name, mode)
	})
}

// chmod changes the mode of a file or directory. Root.Chmod would need Linux 6.6.
func chmod(root *os.Root, name string, mode fs.FileMode) error {
	f, err := root.OpenFile(name, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Chmod(mode), f.Close())
}
