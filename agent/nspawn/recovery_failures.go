package nspawn

import (
	"sync"
	"time"
)

// recoveryPause is the time after a failed recovery in which Watch does not report the machine. Each attempt closes the
// machine's lock file, and that event would cause the next attempt at once.
const recoveryPause = time.Second

// recoveryFailures has the last failure of each machine that cannot be recovered.
type recoveryFailures struct {
	byName sync.Map // of recoveryFailure
}

type recoveryFailure struct {
	text string
	at   time.Time
}

// record notes a failure, and reports whether it differs from the last one.
func (f *recoveryFailures) record(name string, err error) (isNew bool) {
	value, _ := f.byName.Swap(name, recoveryFailure{err.Error(), time.Now()})
	last, _ := value.(recoveryFailure)
	return last.text != err.Error()
}

func (f *recoveryFailures) forget(name string) { f.byName.Delete(name) }

func (f *recoveryFailures) isRecent(name string) bool {
	value, _ := f.byName.Load(name)
	last, ok := value.(recoveryFailure)
	return ok && time.Since(last.at) < recoveryPause
}
