package machine

import (
	"os"
	"os/exec"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// firstLine returns the beginning of a command's program, or "" if that is no regular file.
func firstLine(cmd *exec.Cmd) string {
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
	return line
}

// defaultToShell lets /bin/sh run an executable file that is neither a binary nor has a #! line, as execvp does.
func defaultToShell(cmd *exec.Cmd) {
	line := firstLine(cmd)
	isForKernel := strings.HasPrefix(line, "#!") || strings.HasPrefix(line, "\x7fELF")
	if info, err := os.Stat(cmd.Path); isForKernel || err != nil || info.IsDir() || info.Mode()&0o111 == 0 {
		return
	}
	cmd.Args = append([]string{"/bin/sh", cmd.Path}, cmd.Args[1:]...)
	cmd.Path = "/bin/sh"
}

// scriptHint names the invisible characters that keep a script from starting. It returns "" if there are none.
func scriptHint(cmd *exec.Cmd) string {
	line := firstLine(cmd)
	switch {
	case strings.HasPrefix(line, "\ufeff#!"):
		return ": the script has a byte order mark before #!; save it as UTF-8 without one"
	case strings.HasPrefix(line, "#!") && strings.HasSuffix(line, "\r"):
		return ": its #! line has a Windows line ending (CRLF); save the script with LF line endings"
	}
	return ""
}
