package attach

import (
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"golang.org/x/term"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// screen puts the local terminal into raw mode for a remote command, and reports changes of its size.
type screen struct {
	in    io.Reader
	files []*os.File          // terminals to ask for the size, the best one first
	sizes chan model.ExecSize // receives the newest size after a change
	once  sync.Once
	done  chan struct{}
	told  sync.WaitGroup

	mu     sync.Mutex
	before *term.State // original settings; nil: unchanged
	closed bool
}

// openScreen starts to report size changes. close ends this and restores the terminal.
func openScreen(in io.Reader, out io.Writer) *screen {
	s := &screen{in: in, sizes: make(chan model.ExecSize, 1), done: make(chan struct{})}
	for _, end := range []any{out, in} {
		if file, ok := end.(*os.File); ok && output.IsTerminal(file) {
			s.files = append(s.files, file)
		}
	}
	resized := make(chan os.Signal, 1)
	signal.Notify(resized, syscall.SIGWINCH)
	s.told.Go(func() {
		defer signal.Stop(resized)
		for {
			select {
			case <-s.done:
				return
			case <-resized:
				select {
				case <-s.sizes:
				default:
				}
				s.sizes <- s.size() // does not block: there is no other sender
			}
		}
	})
	return s
}

// size returns the size of the terminal, or 24 rows and 80 columns if it is unknown.
func (s *screen) size() model.ExecSize {
	for _, file := range s.files {
		if columns, rows, err := term.GetSize(int(file.Fd())); err == nil && columns > 0 && rows > 0 {
			return model.ExecSize{Rows: rows, Columns: columns}
		}
	}
	return model.ExecSize{Rows: 24, Columns: 80}
}

// Read reads keys. The terminal enters raw mode with the first call, after the server was reached. Until then, Ctrl-C
// ends this process.
func (s *screen) Read(b []byte) (int, error) {
	s.grab()
	return s.in.Read(b)
}

// grab enables raw mode: keys are passed on unchanged and not echoed.
func (s *screen) grab() {
	s.mu.Lock()
	defer s.mu.Unlock()
	file, ok := s.in.(*os.File)
	if !ok || s.closed || s.before != nil {
		return
	}
	s.before, _ = term.MakeRaw(int(file.Fd())) // nil, if it is not a terminal
}

// close restores the terminal. It can be called more than once.
func (s *screen) close() {
	s.mu.Lock()
	s.closed = true
	if s.before != nil {
		file, _ := s.in.(*os.File)
		_ = term.Restore(int(file.Fd()), s.before)
		s.before = nil
	}
	s.mu.Unlock()
	s.once.Do(func() { close(s.done) })
	s.told.Wait()
}
