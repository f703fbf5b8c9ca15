package kit

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
)

// Confirm asks a question on the terminal. Without a terminal, it asks nothing and returns false.
func (cli *CLI) Confirm(ctx context.Context, question string) (bool, error) {
	terminal, ok := cli.Std.In.(*os.File)
	if !ok || !output.IsTerminal(terminal) {
		return false, nil
	}
	answer, err := ReadLine(ctx, terminal, cli.Std.Err, question+" [y/N] ")
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes", err
}

// ReadLine prompts for a line on a terminal, until ctx ends.
func ReadLine(ctx context.Context, terminal *os.File, out io.Writer, question string) (string, error) {
	_, _ = fmt.Fprint(out, question)
	fd := int(terminal.Fd())
	var line strings.Builder
	for buffer := make([]byte, 1024); ; {
		// a blocking read would ignore the end of ctx, and the poll of macOS does not support terminals
		var readable unix.FdSet
		readable.Set(fd)
		ready, err := unix.Select(fd+1, &readable, nil, nil, &unix.Timeval{Usec: 100_000})
		switch {
		case ctx.Err() != nil:
			return "", ctx.Err()
		case err == unix.EINTR || err == nil && ready == 0:
			continue
		case err != nil:
			return "", fmt.Errorf("read from the terminal: %w", err)
		}
		n, err := unix.Read(fd, buffer)
		if err != nil {
			return "", fmt.Errorf("read from the terminal: %w", err)
		}
		line.Write(buffer[:n])
		if text, _, whole := strings.Cut(line.String(), "\n"); whole || n == 0 || line.Len() > 4096 {
			return text, nil
		}
	}
}
