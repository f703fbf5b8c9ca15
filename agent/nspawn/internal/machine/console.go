package machine

import (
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

// Output returns the end of the console log, as in driver.Status.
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
	end := io.NewSectionReader(f, max(0, info.Size()-driver.OutputLimit), driver.OutputLimit)
	text, err := io.ReadAll(end)
	return model.Storable(string(text), driver.OutputLimit), err
}

// LastLine returns the last line that is not blank.
func LastLine(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}
