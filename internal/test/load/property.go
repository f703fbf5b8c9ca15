package load

import (
	"flag"
	"os"
)

// ShortenProperties makes each property test of the package draw 20 cases instead of rapid's 100, unless the load is
// full. Call it in TestMain before the flags are parsed. RAPID_CHECKS and -rapid.checks take precedence.
func ShortenProperties() {
	if IsFull() || os.Getenv("RAPID_CHECKS") != "" {
		return
	}
	if err := flag.Set("rapid.checks", "20"); err != nil {
		panic(err) // the package has no property tests
	}
}
