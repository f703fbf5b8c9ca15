package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/filecopy"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// Copier copies files with the tar of the node's busybox.
type Copier struct {
	CLI    *kit.CLI
	Target *Target
	User   string
}

// SplitLocation splits NAME:PATH. The name of a local path is empty.
func SplitLocation(text string) (name, file string) {
	name, file, ok := strings.Cut(text, ":")
	if !ok || name == "" || name[0] == '.' || name[0] == '/' || strings.Count(name, "/") > 1 {
		return "", text
	}
	if !path.IsAbs(file) {
		file = "./" + file // so that it is no option
	}
	return name, file
}

// splitSource returns the directory of a source and its name there. The name is "." for the content of a directory.
func splitSource(source string) (dir, name string) {
	dir, name = path.Split(strings.TrimRight(source, "/"))
	if name == "" || name == "." || name == ".." {
		return source, "."
	}
	return cmp.Or(dir, "."), name
}

// Download copies a path of the target to this computer, or with "-" to standard output as a tar stream.
func (p *Copier) Download(ctx context.Context, from, to string) error {
	fromDir, name := splitSource(from)
	pack := func(w io.Writer) error {
		return p.runTar(ctx, client.ExecStreams{Stdout: w}, "-c", "-C", fromDir, "--", name)
	}
	if to == "-" {
		return pack(p.CLI.Std.Out)
	}
	into := filecopy.Destination{Dir: to, Source: name, Name: name}
	if info, err := os.Stat(to); err != nil || !info.IsDir() {
		into.Dir, into.Name = splitSource(to)
		into.OnlyDirectory = strings.HasSuffix(to, "/")
	}
	return filecopy.Pipe(pack, func(r io.Reader) error { return filecopy.Unpack(r, into, p.noteSkipped) })
}

// Upload copies a local path to the target, or with "-" unpacks the tar stream of standard input there.
func (p *Copier) Upload(ctx context.Context, from, to string) error {
	unpack := func(r io.Reader) error { return p.runTar(ctx, client.ExecStreams{Stdin: r}, "-x", "-C", to) }
	if from == "-" {
		return unpack(p.CLI.Std.In)
	}
	info, err := os.Lstat(from)
	if err != nil {
		return exit.UsageError("%s cannot be copied: %w", output.Quote(from), errors.Unwrap(err))
	}
	source := filecopy.Source{Path: from}
	_, source.Name = splitSource(from)
	if source.UID, source.GID, err = p.findOwner(ctx); err != nil {
		return err
	}
	kind, err := p.runScript(ctx, p.copyingUser(),
		`if [ -d "$1" ]; then echo dir; elif [ -e "$1" ]; then echo file; fi`, to)
	switch {
	case err != nil:
		return err
	case kind == "file" && info.IsDir(), kind == "" && !info.IsDir() && strings.HasSuffix(to, "/"):
		return model.Errorf(model.Conflict, "%s is not a directory in %s: choose another destination",
			output.Quote(to), p.Target.Instance)
	case kind != "dir":
		to, source.Name = splitSource(to)
	}
	return filecopy.Pipe(func(w io.Writer) error { return filecopy.Pack(w, source, p.noteSkipped) }, unpack)
}

func (p *Copier) noteSkipped(name string) {
	p.CLI.Notify("%s was left out: it is not a file, a directory or a link", output.Quote(name))
}

// copyingUser returns the user for a copy: --user, or else root. If root lacks the capabilities for other users' files,
// the default is "", which means the service's user.
func (p *Copier) copyingUser() string {
	needed := func(capability string) bool {
		name := strings.TrimPrefix(strings.ToUpper(capability), "CAP_")
		return slices.Contains([]string{"ALL", "CHOWN", "DAC_OVERRIDE", "FOWNER"}, name)
	}
	if s := p.Target.Service; s != nil && slices.ContainsFunc(s.Runtime.CapDrop, needed) {
		return p.User
	}
	return cmp.Or(p.User, "0")
}

// findOwner returns the user and group of new files.
func (p *Copier) findOwner(ctx context.Context) (uid, gid int, err error) {
	ids, err := p.runScript(ctx, p.User, "id -u && id -g")
	if err == nil {
		_, err = fmt.Sscan(ids, &uid, &gid)
	}
	return uid, gid, err
}

func (p *Copier) runScript(ctx context.Context, user, script string, args ...string) (string, error) {
	var out firstBytes
	command := append([]string{"sh", "-c", script, "sh"}, args...)
	err := p.runTool(ctx, user, client.ExecStreams{Stdout: &out}, command)
	return strings.TrimSpace(string(out)), err
}

func (p *Copier) runTar(ctx context.Context, streams client.ExecStreams, args ...string) error {
	return p.runTool(ctx, p.copyingUser(), streams, append([]string{"tar"}, args...))
}

// runTool runs a program of the node's busybox in the instance. If it fails, the error has its first message.
func (p *Copier) runTool(ctx context.Context, user string, streams client.ExecStreams, command []string) error {
	var complaints firstBytes
	streams.Stderr = &complaints
	exited, err := p.Target.exec(ctx, model.ExecRequest{
		Command: append([]string{path.Join(model.ExecToolsDir, command[0])}, command[1:]...),
		Env:     model.Map{"PATH": model.ExecToolsDir},
		User:    user,
		Tools:   true,
	}, streams)
	if err != nil || exited.Code == 0 && exited.Failure == "" {
		return err
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(string(complaints), "tar: "), "\n")
	reason := cmp.Or(exited.Failure, first, fmt.Sprintf("%s exited with status %d", command[0], exited.Code))
	if strings.Contains(reason, "resource busy") || strings.Contains(reason, "Read-only file system") {
		reason += "; to change a file of the release, use muster deploy --mount-file"
	}
	return fmt.Errorf("the copy has failed in %s: %s", p.Target.Instance, output.OneLine(reason))
}

// firstBytes retains the first KiB that is written to it.
type firstBytes []byte

func (b *firstBytes) Write(p []byte) (int, error) {
	*b = append(*b, p[:min(len(p), 1024-len(*b))]...)
	return len(p), nil
}
