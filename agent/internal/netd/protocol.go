package netd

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

	"github.com/muster-cloud/muster/internal/directory"
	"github.com/muster-cloud/muster/model"
)

const (
	socketFile = "socket"
	// callTimeout is the time after which the other process counts as stuck.
	callTimeout = 20 * time.Second
	maxFiles    = 3
)

// Instance describes a machine that has a network.
type Instance struct {
	Machine string `json:"machine"`
	ID      string `json:"id"`
	Project string `json:"project"`
	// Namespace is the path of its network namespace. net serves the instance until this file is removed.
	Namespace string `json:"namespace"`
	// Resolvers has the name servers from its settings; empty: those of the node.
	Resolvers []string `json:"resolvers,omitempty"`
}

// request is a message to net. One field is set.
type request struct {
	Sources *Sources          `json:"sources,omitempty"`
	Update  *directory.Update `json:"update,omitempty"`
	// Attach comes with the namespace, and from a predecessor also with the UDP and the TCP socket.
	Attach *Instance `json:"attach,omitempty"`
	// Keep names the file that comes with it. Without a file, the one of that name is closed.
	Keep   string `json:"keep,omitempty"`
	Status bool   `json:"status,omitempty"`
	// Quit ends net unless it has instances.
	Quit bool `json:"quit,omitempty"`
	// HandOver reverses the roles: the receiver sends its state as requests, then Done, and ends after the response.
	HandOver bool `json:"handOver,omitempty"`
	Done     bool `json:"done,omitempty"`

	files []syscall.Conn // to send
}

// response answers a request. The fields after Error are for Status and Quit.
type response struct {
	Error    string                     `json:"error,omitempty"`
	Program  string                     `json:"program,omitempty"`
	Machines []string                   `json:"machines,omitempty"`
	Problems []model.NodeConditionInput `json:"problems,omitempty"`
}

// identifyProgram returns a text that changes when a file is replaced; empty: it does not exist.
func identifyProgram(path string) string {
	var stat unix.Stat_t
	if unix.Stat(path, &stat) != nil {
		return ""
	}
	return fmt.Sprint(stat.Ino, stat.Size, stat.Mtim.Nano())
}

// pathIn returns a path for a file of an open directory that is short enough for the address of a socket.
func pathIn(dir *os.File, name string) string {
	return fmt.Sprintf("/proc/thread-self/fd/%d/%s", dir.Fd(), name)
}

// link carries messages: a length of four bytes with the files attached, then JSON.
type link struct{ *net.UnixConn }

func dial(path string) (*link, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: pathIn(dir, socketFile)})
	if err != nil {
		return nil, err
	}
	return &link{conn}, nil
}

// call sends a request and waits for the response. After an error, the link cannot be used.
func (l *link) call(r request) (answer response, err error) {
	_ = l.SetDeadline(time.Now().Add(callTimeout))
	if err = l.send(r, r.files...); err == nil {
		_, err = l.receive(&answer)
	}
	return answer, err
}

func (l *link) send(message any, files ...syscall.Conn) error {
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	fds := make([]int, len(files))
	for i, f := range files {
		if fds[i], err = descriptor(f); err != nil {
			return err
		}
	}
	length := binary.BigEndian.AppendUint32(nil, uint32(len(text)))
	if _, _, err = l.WriteMsgUnix(length, unix.UnixRights(fds...), nil); err == nil {
		_, err = l.Write(text)
	}
	return err
}

// descriptor returns the number of an open file. File.Fd could make a socket blocking, in all processes that have it.
func descriptor(f syscall.Conn) (number int, err error) {
	raw, err := f.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { number = int(fd) })
	}
	return number, err
}

// receive reads a message, and returns its files.
func (l *link) receive(message any) (files []*os.File, err error) {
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
		closeFiles(files)
		return nil, errors.New("a message is incomplete")
	}
	text := make([]byte, binary.BigEndian.Uint32(length))
	if _, err = io.ReadFull(l, text); err == nil {
		err = json.Unmarshal(text, message)
	}
	if err != nil {
		closeFiles(files)
		return nil, err
	}
	return files, nil
}

// peer returns the process at the other end.
func (l *link) peer() (*unix.Ucred, error) {
	fd, err := descriptor(l)
	if err != nil {
		return nil, err
	}
	return unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
}

func closeFiles(files []*os.File) {
	for _, f := range files {
		_ = f.Close()
	}
}
