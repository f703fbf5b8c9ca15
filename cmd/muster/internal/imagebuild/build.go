package imagebuild

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/distro"
	"github.com/muster-cloud/muster/model"
)

// Build is one run of docker, podman or buildah.
type Build struct {
	Name, File, Builder, dir string
	Extra                    []string
	workDir                  string   // of the builder; empty: that of this process
	env                      []string // further variables of the builder
	platform                 string   // empty: that of the nodes
}

// Prepare checks the directory, and chooses the name and the builder.
func (b *Build) Prepare(dir string) (err error) {
	if b.dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if info, err := os.Stat(b.dir); err != nil || !info.IsDir() {
		return exit.UsageError("%s is not a directory; name the one with the Dockerfile", output.Quote(dir))
	}
	if b.Name = cmp.Or(b.Name, filepath.Base(b.dir)); model.CheckName("name", b.Name) != nil {
		return exit.UsageError(
			"%s cannot be the name of an image; choose one with --as, of letters, digits, dots, hyphens "+
				"and underscores", output.Quote(b.Name))
	}
	return b.chooseBuilder()
}

func (b *Build) chooseBuilder() error {
	builders := []string{"docker", "podman", "buildah"}
	if b.Builder != "" {
		if !slices.Contains(builders, b.Builder) {
			return exit.UsageError("--builder %s is not supported; use docker, podman or buildah",
				output.Quote(b.Builder))
		}
		builders = []string{b.Builder}
	}
	found := slices.DeleteFunc(slices.Clone(builders), func(name string) bool {
		_, err := exec.LookPath(name)
		return err != nil
	})
	if len(found) > 1 && found[0] == "docker" && exec.Command("docker", "version").Run() != nil {
		found = found[1:] // it has no daemon, or this user may not use it
	}
	if len(found) > 0 {
		b.Builder = found[0]
		return nil
	}
	return model.Errorf(model.Unavailable, "there is no %s in PATH: install a builder (%s)",
		output.JoinWords(builders, "or"), distro.Install("buildah"))
}

// tag returns the name of the image in the builder.
func (b *Build) tag() string {
	return fmt.Sprintf("localhost/muster-build:%.8x", sha256.Sum256([]byte(b.Name)))
}

// commands returns the arguments for building the image, and for saving it to a file.
func (b *Build) commands(ctx context.Context, archive string) (build, save []string) {
	tag := b.tag()
	build, save = []string{"build", "--tag", tag}, []string{"save", "--output", archive, tag}
	if b.Builder != "docker" {
		build = append(build, "--layers", "--format", "docker") // the format of OCI has no HEALTHCHECK
	} else if b.needsLoad(ctx) {
		build = append(build, "--load")
	}
	if b.Builder == "buildah" {
		save = []string{"push", "--quiet", tag, "docker-archive:" + archive}
	}
	if b.File != "" {
		build = append(build, "--file", b.File)
	}
	return slices.Concat(build, b.Extra, []string{b.dir}), save
}

// needsLoad reports whether docker build needs --load, without which a builder in a container keeps the image in its
// cache. The legacy builder refuses that flag.
func (b *Build) needsLoad(ctx context.Context) bool {
	if slices.ContainsFunc(b.Extra, func(arg string) bool { return strings.Contains(arg, "type=docker") }) {
		return false // the long form of --load
	}
	help, _ := b.command(ctx, "build", "--help").Output() // the build reports a docker that does not work
	return slices.Contains(strings.Fields(string(help)), "--load")
}

// command returns a call of the builder.
func (b *Build) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.Builder, args...)
	cmd.Dir = b.workDir
	// A program named docker may be Podman, whose default format has no HEALTHCHECK.
	cmd.Env = slices.Concat(cmd.Environ(), b.env, []string{"BUILDAH_FORMAT=docker"})
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// run calls the builder, and shows its output.
func (b *Build) run(ctx context.Context, cli *kit.CLI, args []string) error {
	cmd := b.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = cli.Std.Err, cli.Std.Err
	err := cmd.Run()
	if ctx.Err() != nil {
		return exit.Status(exit.Interrupted)
	}
	if err != nil {
		return model.Errorf(model.Invalid, "%s %s failed (%v), so nothing was imported: see its output above",
			b.Builder, args[0], err)
	}
	return nil
}
