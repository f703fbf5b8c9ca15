package nspawn

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/agent/internal/pid1"
	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
)

// pumps copies the input and output of a command.
type pumps struct {
	streams   driver.Streams
	theirs    []*os.File    // the command's ends
	input     *os.File      // to the command; nil: no input
	inputLink *net.UnixConn // to the process that holds the input open; see pid1.InputHold
	inputHold []*os.File    // the pipe and the link for that process; among theirs
	outputs   []output
	source    *os.File // the input of the command itself, in place of streams.Stdin; may be nil
	terminal  *os.File
	refuse    func() // ends the command
	work      sync.WaitGroup
	ended     chan struct{} // closed after the command has ended

	mu     sync.Mutex
	failed error      // errors of writers
	held   []*os.File // pipes that background processes can still write to
}

// output is an output of the command, with the writer that receives it.
type output struct {
	from *os.File
	to   io.Writer
}

func newPumps(streams driver.Streams) *pumps {
	return &pumps{streams: streams, ended: make(chan struct{})}
}

// open returns the command's standard descriptors. If it gets a terminal, they are /dev/null until then.
func (p *pumps) open(terminal bool) (stdin, stdout, stderr *os.File, err error) {
	if stdin, err = os.OpenFile(os.DevNull, os.O_RDWR, 0); err != nil {
		return nil, nil, nil, err
	}
	p.theirs = append(p.theirs, stdin)
	if terminal {
		return stdin, stdin, stdin, nil
	}
	stdout, stderr = stdin, stdin
	stdin = cmp.Or(p.source, stdin)
	if p.streams.Stdin != nil {
		if stdin, err = p.openInput(); err != nil {
			return nil, nil, nil, err
		}
	}
	if p.streams.Stdout != nil {
		if stdout, err = p.output(p.streams.Stdout); err != nil {
			return nil, nil, nil, err
		}
	}
	if p.streams.Stderr != nil {
		stderr, err = p.output(p.streams.Stderr)
	}
	return stdin, stdout, stderr, err
}

// openInput returns the command's end of its input, and prepares inputHold.
func (p *pumps) openInput() (stdin *os.File, err error) {
	if stdin, p.input, err = os.Pipe(); err != nil {
		return nil, err
	}
	p.theirs = append(p.theirs, stdin)
	// Open the pipe again: passing p.input to a process would make it blocking, and a blocking file ignores deadlines.
	held, err := os.OpenFile(machine.DescriptorPath(int(stdin.Fd())), os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	p.theirs = append(p.theirs, held)
	ours, link, err := machine.ControlPair()
	if err != nil {
		return nil, err
	}
	p.theirs = append(p.theirs, link)
	p.inputLink, p.inputHold = ours, []*os.File{held, link}
	return stdin, nil
}

func (p *pumps) output(to io.Writer) (*os.File, error) {
	ours, theirs, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p.theirs = append(p.theirs, theirs)
	p.outputs = append(p.outputs, output{ours, to})
	return theirs, nil
}

// closeTheirs closes our copies of the command's ends. While they are open, we cannot notice that the command closes
// its own.
func (p *pumps) closeTheirs() {
	for _, f := range p.theirs {
		_ = f.Close()
	}
	p.theirs = nil
}

// start begins to copy. If a writer fails, it calls refuse to end the command.
func (p *pumps) start(refuse func()) {
	p.refuse = refuse
	for _, o := range p.outputs {
		p.work.Go(func() { p.drain(o) })
	}
	if p.input != nil {
		p.work.Go(p.feed)
	}
}

// feed copies the input. The command reads its end only if the caller has ended it.
func (p *pumps) feed() {
	defer p.input.Close()
	if _, err := io.Copy(p.input, p.streams.Stdin); err == nil { // else it is cut, or the command reads no more
		_, _ = p.inputLink.Write([]byte{pid1.InputEnded}) // the command may have ended
	}
}

// closeOurs ends all copying, also of output that was not read yet.
func (p *pumps) closeOurs() {
	for _, o := range p.outputs {
		_ = o.from.Close()
	}
	_ = p.input.Close() // it may be nil or closed
	if p.inputLink != nil {
		_ = p.inputLink.Close()
	}
}

// serveTerminal copies the input and output of a terminal and changes its size, until the command has ended.
func (p *pumps) serveTerminal(terminal *os.File) {
	p.terminal = terminal
	to := p.streams.Stdout
	if to == nil {
		to = io.Discard
	}
	p.work.Go(func() { p.drain(output{terminal, to}) })
	if p.streams.Stdin != nil {
		p.work.Go(func() { _, _ = io.Copy(terminal, p.streams.Stdin) })
	}
	p.work.Go(func() {
		for {
			select {
			case <-p.ended:
				return
			case size, ok := <-p.streams.Resize: // a nil channel never receives
				if !ok {
					return
				}
				_ = resizeFile(terminal, size)
			}
		}
	})
}

// drain reads an output until its end or until interrupt, even if the writer fails.
func (p *pumps) drain(o output) {
	_, err := io.Copy(taken{p, o.to}, o.from)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if isHeld := flush(taken{p, o.to}, o.from); isHeld && o.from != p.terminal {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.held = append(p.held, o.from)
			return
		}
	} else if err != nil {
		_, _ = io.Copy(io.Discard, o.from) // the end of a terminal is an error too
	}
	_ = o.from.Close()
}

// interrupt ends the copying although other processes may hold the streams. The command has ended.
func (p *pumps) interrupt() {
	files := []*os.File{p.input, p.terminal}
	for _, o := range p.outputs {
		files = append(files, o.from)
	}
	for _, f := range files {
		_ = f.SetDeadline(time.Now()) // it may be nil or closed
	}
}

// maxPipeBytes is the largest buffer that a process can give a pipe without privileges.
const maxPipeBytes = 1 << 20

// flush copies what a pipe or terminal has buffered, without waiting for more. It reports whether a writer is left.
func flush(to io.Writer, from *os.File) (isHeld bool) {
	conn, err := from.SyscallConn()
	if err != nil {
		return false
	}
	buffer := make([]byte, 64<<10)
	for copied := 0; copied <= maxPipeBytes; {
		var n int
		_ = conn.Control(func(fd uintptr) { n, err = unix.Read(int(fd), buffer) })
		if n <= 0 {
			return errors.Is(err, unix.EAGAIN)
		}
		_, _ = to.Write(buffer[:n]) // taken records the error
		copied += n
	}
	return true
}

// taken is a writer that records errors. After an error, it ends the command.
type taken struct {
	p  *pumps
	to io.Writer
}

func (t taken) Write(text []byte) (int, error) {
	n, err := t.to.Write(text)
	if err != nil {
		t.p.mu.Lock()
		t.p.failed = errors.Join(t.p.failed, err)
		t.p.mu.Unlock()
		t.p.refuse()
	}
	return n, err
}

// wait closes the input and returns when everything is copied. The errors are those of writers.
func (p *pumps) wait() error {
	close(p.ended)
	if closer, ok := p.streams.Stdin.(io.Closer); ok {
		_ = closer.Close()
	}
	if p.refuse == nil { // nothing was started
		p.closeOurs()
	}
	p.work.Wait()
	if p.inputLink != nil {
		_ = p.inputLink.Close()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

func resizeFile(terminal *os.File, size driver.Window) error {
	conn, err := terminal.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = conn.Control(func(fd uintptr) { failed = machine.Resize(int(fd), size) })
	return errors.Join(err, failed)
}
