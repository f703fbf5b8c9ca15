package companion

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// SocketFile is the name of the socket in the directory of a companion.
	SocketFile = "socket"
	// CallTimeout is the time after which the other process counts as stuck.
	CallTimeout = 20 * time.Second
	maxFiles    = 3
)

// IdentifyProgram returns a text that changes when a file is replaced; empty: it does not exist.
func IdentifyProgram(path string) string {
	var stat unix.Stat_t
	if unix.Stat(path, &stat) != nil {
		return ""
	}
	return fmt.Sprint(stat.Ino, stat.Size, stat.Mtim.Nano())
}

// PathIn returns a path for a file of an open directory that is short enough for the address of a socket.
func PathIn(dir *os.File, name string) string {
	return fmt.Sprintf("/proc/thread-self/fd/%d/%s", dir.Fd(), name)
}

// Link carries messages: a length of four bytes with the files attached, then JSON.
type Link struct{ *net.UnixConn }

// Dial connects to the companion of a directory.
func Dial(path string) (*Link, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: PathIn(dir, SocketFile)})
	if err != nil {
		return nil, err
	}
	return &Link{conn}, nil
}

// Call sends a request and waits for the response. After an error, the link cannot be used.
func (l *Link) Call(request, answer any, files ...syscall.Conn) (err error) {
	_ = l.SetDeadline(time.Now().Add(CallTimeout))
	if err = l.Send(request, files...); err == nil {
		_, err = l.Receive(answer)
	}
	return err
}

// Send writes a message. The caller still owns the files.
func (l *Link) Send(message any, files ...syscall.Conn) error {
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	fds := make([]int, len(files))
	for i, f := range files {
		if fds[i], err = Descriptor(f); err != nil {
			return err
		}
	}
	length := binary.BigEndian.AppendUint32(nil, uint32(len(text)))
	if _, _, err = l.WriteMsgUnix(length, unix.UnixRights(fds...), nil); err == nil {
		_, err = l.Write(text)
	}
	return err
}

// Descriptor returns the number of an open file. File.Fd could make a socket blocking, in all processes that have it.
func Descriptor(f syscall.Conn) (number int, err error) {
	raw, err := f.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { number = int(fd) })
	}
	return number, err
}

// Receive reads a message, and returns its files.
func (l *Link) Receive(message any) (files []*os.File, err error) {
	length, control := make([]byte, 4), make([]byte, unix.CmsgSpace(4*maxFiles))
	n, controlSize, flags, _, err := l.ReadMsgUnix(length, control)
	if err != nil {
		return nil, err
	}
	parts, _ := unix.ParseSocketControlMessage(control[:controlSize]) // the kernel wrote it
	for _, part := range parts {
		fds, _ := unix.ParseUnixRights(&part)
		for _, fd := range fds {
			files = append(files, os.NewFile(uintptr(fd), "received"))
		}
	}
	if n < len(length) || flags&unix.MSG_CTRUNC != 0 {
		CloseFiles(files)
		return nil, errors.New("a message is incomplete")
	}
	text := make([]byte, binary.BigEndian.Uint32(length))
	if _, err = io.ReadFull(l, text); err == nil {
		err = json.Unmarshal(text, message)
	}
	if err != nil {
		CloseFiles(files)
		return nil, err
	}
	return files, nil
}

// peer returns the process at the other end.
func (l *Link) peer() (*unix.Ucred, error) {
	fd, err := Descriptor(l)
	if err != nil {
		return nil, err
	}
	return unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
}

// CloseFiles closes the files of a message.
func CloseFiles(files []*os.File) {
	for _, f := range files {
		_ = f.Close()
	}
}
