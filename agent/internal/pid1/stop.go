package pid1

import (
	"os"
	"strconv"
	"strings"
	"syscall"
)

// StopTarget returns the argument of kill(2) for the stop signal of a process. As in Docker, only the process gets it,
// and ends its children itself. A shell without a trap for the signal would not, so then its process group gets it.
func StopTarget(pid int, sig syscall.Signal) int {
	dir := "/proc/" + strconv.Itoa(pid)
	line, _ := os.ReadFile(dir + "/cmdline") // for a script, it begins with the interpreter
	program, arguments, _ := strings.Cut(string(line), "\x00")
	switch program[strings.LastIndexByte(program, '/')+1:] {
	case "sh", "ash", "bash", "dash":
	default:
		return pid
	}
	if strings.HasPrefix(arguments, "-c\x00") && !strings.Contains(arguments, "trap") && sig == syscall.SIGINT {
		return -pid // shells catch this signal for their own use
	}
	status, _ := os.ReadFile(dir + "/status")
	_, mask, _ := strings.Cut(string(status), "\nSigCgt:\t")
	mask, _, _ = strings.Cut(mask, "\n")
	if caught, _ := strconv.ParseUint(mask, 16, 64); sig > 0 && caught>>(sig-1)&1 == 1 {
		return pid
	}
	return -pid
}
