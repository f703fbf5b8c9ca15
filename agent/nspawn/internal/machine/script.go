package machine

import (
	"os"
	"os/exec"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// scriptHint names the invisible characters that keep a script from starting. It returns "" if there are none.
func scriptHint(cmd *exec.Cmd) string {
	file := cmd.Path
	if !path.IsAbs(file) {
		file = cmd.Dir + "/" + file
	}
	f, err := os.OpenFile(file, os.O_RDONLY|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	start := make([]byte, 256) // as much as the kernel reads
	n, _ := f.Read(start)
	line, _, _ := strings.Cut(string(start[:n]), "\n")
	switch {
	case strings.HasPrefix(line, "\ufeff#!"):
		return ": the script has a byte order mark before #!; save it as UTF-8 without one"
	case strings.HasPrefix(line, "#!") && strings.HasSuffix(line, "\r"):
		return ": its #! line has a Windows line ending (CRLF); save the script with LF line endings"
	}
	return ""
}
