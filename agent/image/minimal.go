package image

import (
	"context"
	"crypto/sha256"
	"debug/elf"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/sys/distro"
	"github.com/muster-cloud/muster/model"
)

// Minimal is the name of the image that BuildMinimal creates.
const Minimal = "minimal"

// idleInit is the init of the minimal image: it idles, reaps orphaned processes, and exits with status 0 on SIGTERM.
const idleInit = `#!/bin/sh
trap 'exit 0' TERM INT
while :; do
	sleep 3600 &
	wait $!
done
`

// BuildMinimal creates the image "minimal" from a static busybox, about 2 MB: its applets, an idle init,
// /etc/os-release and similar files. An empty path selects the busybox in PATH. ALREADY_EXISTS: the image exists.
func (s *Store) BuildMinimal(ctx context.Context, busybox string) (Image, error) {
	if img, err := s.Find(Minimal); err == nil {
		return Image{}, alreadyThere(img)
	}
	busybox, err := FindBusybox(busybox)
	if err != nil {
		return Image{}, err
	}
	out, err := exec.CommandContext(ctx, busybox, "--list").Output()
	if err != nil {
		return Image{}, fmt.Errorf("list the applets of %s: %w", busybox, errors.Join(ctx.Err(), err))
	}
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		return Image{}, fmt.Errorf("image store: %w", err)
	}
	tmp, err := os.MkdirTemp(s.dir, ".making-")
	if err != nil {
		return Image{}, fmt.Errorf("image store: %w", err)
	}
	defer os.RemoveAll(tmp) // no effect after publish has moved it
	if err := writeMinimal(tmp, busybox, strings.Fields(string(out))); err != nil {
		return Image{}, fmt.Errorf("build image %s: %w", Minimal, err)
	}
	if err := ctx.Err(); err != nil {
		return Image{}, err
	}
	return s.publish(tmp, Image{Name: Minimal, Source: busybox, Created: time.Now().UTC().Truncate(time.Second)})
}

// FindBusybox returns the absolute path of a static busybox: the one at path, or in PATH if path is empty. UNAVAILABLE:
// there is none; INVALID: it is no static program. The errors name the remedy.
func FindBusybox(path string) (string, error) {
	remedy := "install a static busybox (" + distro.Install("busybox-static") + "), or name another one"
	if path == "" {
		found, err := exec.LookPath("busybox")
		if err != nil {
			return "", model.Errorf(model.Unavailable, "no busybox in PATH: %s", remedy)
		}
		path = found
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	f, err := elf.Open(path)
	if err != nil {
		return "", model.Errorf(model.Invalid, "%s is not a busybox binary: %w: %s", path, err, remedy)
	}
	defer f.Close()
	if slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return "", model.Errorf(model.Invalid, "%s is linked dynamically: %s", path, remedy)
	}
	return path, nil
}

func writeMinimal(root, busybox string, applets []string) error {
	for _, dir := range []string{"bin", "dev", "etc", "proc", "root", "run", "sbin", "sys", "tmp", "usr/bin", "usr/lib", "usr/sbin", "var/log"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			return err
		}
	}
	program, err := os.ReadFile(busybox)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(root, "bin/busybox"), program, 0o755); err != nil {
		return err
	}
	for _, applet := range applets {
		if applet == "busybox" || applet == "init" || strings.ContainsRune(applet, '/') {
			continue
		}
		if err := os.Symlink("busybox", filepath.Join(root, "bin", applet)); err != nil {
			return err
		}
	}
	if err := writeFiles(root); err != nil {
		return err
	}
	if err := filepath.Walk(root, makeReadable); err != nil {
		return err
	}
	return os.Chmod(filepath.Join(root, "tmp"), fs.ModeSticky|0o777)
}

// makeReadable gives all users the access to a file that the umask may have taken.
func makeReadable(path string, info fs.FileInfo, err error) error {
	if err != nil || info.Mode()&fs.ModeSymlink != 0 {
		return err
	}
	if info.Mode()&0o100 != 0 {
		return os.Chmod(path, 0o755)
	}
	return os.Chmod(path, 0o644)
}

func writeFiles(root string) error {
	for path, text := range map[string]string{
		"usr/lib/os-release": "ID=muster-minimal\nNAME=\"muster minimal\"\nPRETTY_NAME=\"muster minimal (busybox)\"\n",
		"etc/passwd":         "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n",
		"etc/group":          "root:x:0:\nnogroup:x:65534:\n",
		"etc/hosts":          "127.0.0.1 localhost\n::1 localhost\n",
	} {
		if err := os.WriteFile(filepath.Join(root, path), []byte(text), 0o644); err != nil {
			return err
		}
	}
	if err := os.Symlink("../usr/lib/os-release", filepath.Join(root, "etc/os-release")); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(root, "sbin/init"), []byte(idleInit), 0o755)
}

// BuildMinimalContainer is BuildMinimal for an image that runs as a container, as if a server had sent it. Launch it
// with the digest of the result. It is for trials in a store of their own, because an agent removes unused images.
func (s *Store) BuildMinimalContainer(ctx context.Context, busybox string) (Image, error) {
	img, err := s.BuildMinimal(ctx, busybox)
	if err != nil {
		return Image{}, err
	}
	img.Digest = fmt.Sprintf("%s%x", hexPrefix, sha256.Sum256([]byte(Minimal)))
	img.OCI = &model.ImagePlatform{}
	about, err := json.Marshal(img)
	if err != nil {
		return Image{}, err
	}
	dir := filepath.Join(s.pulled(), hexOf(img.Digest))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Image{}, err
	}
	if err := os.WriteFile(filepath.Join(dir, aboutName), about, 0o600); err != nil {
		return Image{}, err
	}
	if err := os.Rename(img.Path, filepath.Join(dir, treeName)); err != nil {
		return Image{}, err
	}
	return s.Resolve(Minimal, img.Digest)
}
