package supervisor

import (
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/internal/shim"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// notice is a message from systemd-nspawn in the sd_notify protocol.
type notice struct {
	leader int  // PID of the machine's process 1; 0: not in this message
	ready  bool // the machine is set up; with systemd: it has booted
}

// notifySocket is in the supervisor's private runtime directory, because a path in the state directory could exceed the
// limit of socket addresses.
const notifySocket = machine.RuntimeDir + "/muster.notify"

// listenForNotices returns a socket that stays open until the supervisor ends.
func listenForNotices() (shim.FD, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	return shim.FD(fd), unix.Bind(fd, &unix.SockaddrUnix{Name: notifySocket})
}

// readNotice returns the next notice, or false if none arrives in time. A signal shortens the wait.
func readNotice(socket shim.FD, patience time.Duration) (notice, bool) {
	timeout := unix.NsecToTimespec(int64(patience))
	_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(socket), Events: unix.POLLIN}}, &timeout, nil)
	buf := make([]byte, 4096)
	n, err := unix.Read(int(socket), buf)
	return parseNotice(string(buf[:max(n, 0)])), err == nil
}

func parseNotice(text string) notice {
	var n notice
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if value, ok := strings.CutPrefix(line, "X_NSPAWN_LEADER_PID="); ok {
			n.leader, _ = strconv.Atoi(value) // 0 if it is no number
		}
		n.ready = n.ready || line == "READY=1"
	}
	return n
}
