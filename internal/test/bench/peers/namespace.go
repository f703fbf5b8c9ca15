package main

import (
	"net"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// listenEnv makes this program open a port, and send its socket to the standard input.
const listenEnv = "PEERS_LISTEN"

// listenInNamespaceOf opens a port in the network namespace of a process. A child enters that namespace, so that no
// thread of this program has to.
func listenInNamespaceOf(pid string) net.Listener {
	pair := must(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
	defer unix.Close(pair[0])
	theirs := os.NewFile(uintptr(pair[1]), "socket pair")
	defer theirs.Close()
	child := exec.Command("nsenter", "--target", pid, "--net", must(os.Executable()))
	child.Env, child.Stdin, child.Stderr = []string{listenEnv + "=1"}, theirs, os.Stderr
	check(child.Run())

	control := make([]byte, unix.CmsgSpace(4))
	_, _, _, _, err := unix.Recvmsg(pair[0], make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC)
	check(err)
	messages := must(unix.ParseSocketControlMessage(control))
	socket := os.NewFile(uintptr(must(unix.ParseUnixRights(&messages[0]))[0]), "listener")
	defer socket.Close()
	return must(net.FileListener(socket))
}

// sendListener is the child of listenInNamespaceOf.
func sendListener() {
	socket := must(must(net.ListenTCP("tcp4", nil)).File())
	defer socket.Close()
	check(unix.Sendmsg(int(os.Stdin.Fd()), []byte{0}, unix.UnixRights(int(socket.Fd())), nil, 0))
}
