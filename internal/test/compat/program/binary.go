package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Binary is a muster binary with its own directory to run in.
type Binary struct {
	path string // absolute
	dir  string
	env  []string
}

// NewBinary returns the muster binary at path, whose file name must be muster. Its home, configuration and run
// directories are in dir.
func NewBinary(path, dir string) (*Binary, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	if filepath.Base(path) != "muster" {
		return nil, fmt.Errorf("%s: the binary has to have the name muster, which command lines call it by", path)
	}
	b := &Binary{path: path, dir: dir}
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); name != "PATH" && name != "HOME" && !strings.HasPrefix(name, "MUSTER_") {
			b.env = append(b.env, v)
		}
	}
	b.env = append(b.env, "PATH="+filepath.Dir(path)+":"+os.Getenv("PATH"), "LC_ALL=C")
	for name, sub := range map[string]string{"HOME": "home", "MUSTER_RUN_DIR": "run", "XDG_CONFIG_HOME": "config"} {
		if err := os.MkdirAll(filepath.Join(dir, sub), 0o700); err != nil {
			return nil, err
		}
		b.env = append(b.env, name+"="+filepath.Join(dir, sub))
	}
	return b, nil
}

// answer holds the output and the exit code of a command.
type answer struct {
	out, err string
	exit     int
}

func (b *Binary) run(ctx context.Context, args ...string) (answer, error) {
	return b.finish(b.command(ctx, b.path, args...))
}

// command returns a command that runs in the binary's directory. When ctx ends, the command is interrupted, and killed
// after another 20 s.
func (b *Binary) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir, c.Env = b.dir, b.env
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.WaitDelay = 20 * time.Second
	return c
}

func (b *Binary) finish(c *exec.Cmd) (answer, error) {
	var out, errs strings.Builder
	c.Stdout, c.Stderr = &out, &errs
	err := c.Run()
	a := answer{out: out.String(), err: errs.String()}
	if exited, ok := errors.AsType[*exec.ExitError](err); ok {
		a.exit = exited.ExitCode()
		if status, ok := exited.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			a.exit = 128 + int(status.Signal())
		}
		err = nil
	}
	return a, err
}
