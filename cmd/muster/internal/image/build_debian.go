package image

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/imageupload"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

const buildDebianLong = `Build a Debian system image with systemd, sshd, sudo and cloud-init, and import it to the
server as NAME, by default debian. It has the architecture of this machine. The build needs
Linux and mmdebstrap, and takes a few minutes.`

const buildDebianExamples = `  muster image build-debian
  muster image build-debian builder --release trixie --package git,build-essential`

const debianPackages = "systemd,systemd-sysv,libpam-systemd,dbus,openssh-server,sudo,cloud-init," +
	"ca-certificates,curl,iproute2,iputils-ping,less,nano,netbase,procps,rsync"

// debianCleanup deletes what identifies the machine that has built the image.
const debianCleanup = `cd "$1" && rm -f etc/ssh/ssh_host_* etc/hostname && : >etc/resolv.conf`

type debianBuild struct {
	release, mirror string
	packages        []string
}

func buildDebianCommand(cli *kit.CLI) *cobra.Command {
	var b debianBuild
	c := &cobra.Command{
		Use:         "build-debian [NAME]",
		Short:       "Build a Debian system image that boots, with sshd and cloud-init",
		Long:        buildDebianLong,
		Example:     buildDebianExamples,
		Annotations: kit.Ignores("no-color"),
		RunE: func(c *cobra.Command, args []string) error {
			switch len(args) {
			case 0:
				return b.run(c.Context(), cli, "debian")
			case 1:
				return b.run(c.Context(), cli, args[0])
			}
			return exit.UsageError("unexpected argument %s; give only the name of the image", output.Quote(args[1]))
		},
	}
	f := c.Flags()
	f.StringVar(&b.release, "release", "bookworm", "code `NAME` of the Debian release")
	f.StringVar(&b.mirror, "mirror", "", "`URL` of a Debian mirror; if unset, Debian's own, with security updates")
	f.StringSliceVar(&b.packages, "package", nil, "`NAME` of a further package to install; may be repeated")
	return c
}

func (b *debianBuild) run(ctx context.Context, cli *kit.CLI, name string) error {
	if err := cmp.Or(model.CheckName("name", name), model.CheckName("--release", b.release)); err != nil {
		return err
	}
	api, err := cli.Connect()
	if err != nil {
		return err
	}
	if _, err := api.ServerInfo(ctx); err != nil { // before the long part
		return err
	}
	if _, err := exec.LookPath("mmdebstrap"); err != nil {
		return errors.New("mmdebstrap is not installed: on Debian or Ubuntu, run apt-get install mmdebstrap " +
			"debian-archive-keyring; elsewhere, see muster image import --help")
	}
	dir, err := os.MkdirTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "muster-debian-") // /tmp may be in memory
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	archive := filepath.Join(dir, "root.tar")
	if err := b.writeArchive(ctx, cli, archive); err != nil {
		return err
	}
	return importImage(ctx, cli, imageupload.Import{Name: name, From: archive, Source: "Debian " + b.release})
}

// writeArchive runs mmdebstrap, whose progress goes to standard error.
func (b *debianBuild) writeArchive(ctx context.Context, cli *kit.CLI, path string) error {
	archive, err := os.Create(path)
	if err != nil {
		return err
	}
	defer archive.Close()
	packages := strings.Join(append([]string{debianPackages}, b.packages...), ",")
	cmd := exec.CommandContext(ctx, "mmdebstrap", "--variant=minbase", "--format=tar", "--include="+packages,
		"--customize-hook="+debianCleanup, "--", b.release, "-")
	if b.mirror != "" {
		cmd.Args = append(cmd.Args, b.mirror)
	}
	cmd.Env = append(os.Environ(), "TMPDIR="+filepath.Dir(filepath.Dir(path)))
	cmd.Stdout, cmd.Stderr = archive, cli.Std.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it removes its mounts
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("mmdebstrap has failed, see its output above: %w", err)
	}
	return nil
}
