package isolate

import (
	"fmt"
	"os"

	"go.uber.org/goleak"
)

// FindLeaks is a value for Options.Around. It fails a test that leaves a goroutine.
func FindLeaks(run func() int) int {
	if code := run(); code != 0 {
		return code
	}
	if err := goleak.Find(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
