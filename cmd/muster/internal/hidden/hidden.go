package hidden

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/internal/text/textfile"
)

// ReadLine prompts for a line on a terminal without echo. Unlike term.ReadPassword, it ends with ctx.
func ReadLine(ctx context.Context, terminal *os.File, out io.Writer, question string) (string, error) {
	fd := int(terminal.Fd())
	before, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return "", fmt.Errorf("read from the terminal: %w", err)
	}
	quiet := *before
	quiet.Lflag &^= unix.ECHO
	if err := unix.IoctlSetTermios(fd, setTermios, &quiet); err != nil {
		return "", fmt.Errorf("read from the terminal: %w", err)
	}
	defer func() {
		_ = unix.IoctlSetTermios(fd, setTermios, before)
		_, _ = fmt.Fprintln(out) // the typed line break was not echoed
	}()
	return kit.ReadLine(ctx, terminal, out, question)
}

// maxBackupKeyInput limits the text that has the key of the backups, in bytes.
const maxBackupKeyInput = 1 << 20

// backupKeyLine matches the key in the output of muster backup setup.
var backupKeyLine = lazy.Regexp(`(?m)^\s*key:[ \t]+(.+)$`)

// ReadBackupKey asks for the key of the backups, or reads it from standard input.
func ReadBackupKey(ctx context.Context, cli *kit.CLI) (key string, err error) {
	if terminal, ok := cli.Std.In.(*os.File); ok && output.IsTerminal(terminal) {
		key, err = ReadLine(ctx, terminal, cli.Std.Err, "Key of the backups: ")
	} else {
		var text []byte
		text, err = textfile.ReadFrom(cli.Std.In, "standard input", maxBackupKeyInput)
		key = string(text)
	}
	key = strings.TrimSpace(key)
	if line := backupKeyLine().FindStringSubmatch(key); line != nil {
		key = strings.TrimSpace(line[1])
	}
	if err == nil && (key == "" || strings.Contains(key, "\n")) {
		err = exit.UsageError("type the key of the backups when asked, or give it as the only line of standard input")
	}
	return key, err
}
