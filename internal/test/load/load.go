// Package load sizes the load of a test. By default a test takes the smallest load that crosses each limit that it
// checks. With TEST_LOAD=full, as in `make test-all` and `make proof`, it takes the size that the manual reports.
package load

import "os"

// Variable is the environment variable that selects the full load when it is "full".
const Variable = "TEST_LOAD"

// IsFull reports whether tests run with their full load.
func IsFull() bool { return os.Getenv(Variable) == "full" }

// Size returns full if tests run with their full load, and short otherwise.
func Size[T any](short, full T) T {
	if IsFull() {
		return full
	}
	return short
}
