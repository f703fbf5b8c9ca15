package machine

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
)

var execFailure = regexp.MustCompile(`execv\(.*\) failed: .*`)

// leaderKilled matches the message with which systemd-nspawn exits after a signal has ended process 1.
var leaderKilled = regexp.MustCompile(`Container \S+ terminated by signal ([A-Z0-9]+)\.$`)

// leaderSignal returns the signal that ended process 1 according to the console's output, or 0.
func leaderSignal(output string) unix.Signal {
	if found := leaderKilled.FindStringSubmatch(LastLine(output)); found != nil {
		return unix.SignalNum("SIG" + found[1])
	}
	return 0
}

// startFile has the ConsoleStart of a log. Without the file, the log begins with the present start.
const startFile = "start.json"

// ConsoleStart says where the last start of a machine or process begins in its log, which lasts across starts.
type ConsoleStart struct {
	Offset int64 `json:"offset"`
	// FirstGeneration is that of the machine in which the log began. 0 means the present machine.
	FirstGeneration int64 `json:"firstGeneration"`
}

// ConsoleStart reads the stored start. If that is damaged, as after a power failure, it counts as missing.
func (m Machine) ConsoleStart() (s ConsoleStart) {
	if m.Read(startFile, &s) != nil {
		return ConsoleStart{}
	}
	return s
}

// MarkStart records that a new start begins at the present end of the log.
func (m Machine) MarkStart() error {
	info, err := os.Stat(m.Path("console.log"))
	if err != nil {
		return nil // the start will create the log, or say why it cannot
	}
	s := m.ConsoleStart()
	s.Offset = m.Files().Span().Base + info.Size()
	return m.ReplaceOrKeep(startFile, s)
}

// ContinueConsole takes over the log of a machine or process that has ended in a generation. A hard link copies nothing,
// keeps all offsets, and leaves the log with its former owner in case the new start fails.
func (m Machine) ContinueConsole(from Machine, generation int64) error {
	info, err := os.Stat(from.Path("console.log"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := cmp.Or(err, os.MkdirAll(m.Dir(), 0o700)); err != nil {
		return err
	}
	span := from.Files().Span()
	start := ConsoleStart{span.Base + info.Size(), cmp.Or(from.ConsoleStart().FirstGeneration, generation)}
	if err := errors.Join(m.Replace("console.json", span), m.Replace(startFile, start)); err != nil {
		return err
	}
	return os.Link(from.Path("console.log"), m.Path("console.log"))
}

// Output returns the end of what the last start has written, as in driver.Status. An exit without output must not be
// explained by the last words of an earlier start.
func (m Machine) Output() (string, error) {
	f, err := os.Open(m.Path("console.log"))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	from := max(0, info.Size()-driver.OutputLimit, m.ConsoleStart().Offset-m.Files().Span().Base)
	text, err := io.ReadAll(io.NewSectionReader(f, from, driver.OutputLimit))
	return model.Storable(string(text), driver.OutputLimit), err
}

// LastLine returns the last line that is not blank.
func LastLine(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}
