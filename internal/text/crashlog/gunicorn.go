package crashlog

import (
	"slices"
	"strings"

	"github.com/muster-cloud/muster/internal/text/lazy"
)

var (
	bootFailure = lazy.Regexp(`Worker failed to boot\.|App failed to load\.`)
	// shutdownLine matches what gunicorn logs between the error of a worker and its own exit.
	shutdownLine = lazy.Regexp(`\] \[\d+\] \[[A-Z]+\] (Worker |Booting worker|Control socket|Shutting down|Reason: )|` +
		`^(During handling of the above exception|Exception ignored in|$)`)
	haltLine    = lazy.Regexp(`^gunicorn\.errors\.HaltServer: `)
	pythonTrace = lazy.Regexp(`^(\s|Traceback \()`)
)

// withoutGunicornEnd removes the last lines of a gunicorn whose workers could not boot. They are the same for every
// error, and their number grows with that of the workers.
func withoutGunicornEnd(lines []string) []string {
	end, isInHalt := len(lines), false
	for _, line := range slices.Backward(lines) {
		continuesHalt := isInHalt && pythonTrace().MatchString(line)
		isInHalt = continuesHalt || haltLine().MatchString(line)
		if !isInHalt && !shutdownLine().MatchString(line) {
			break
		}
		end--
	}
	if end == 0 || !slices.ContainsFunc(lines[end:], bootFailure().MatchString) {
		return lines
	}
	if end > 1 && strings.HasSuffix(lines[end-2], lines[end-1]) { // newer versions repeat the message of the error
		end--
	}
	return lines[:end]
}
