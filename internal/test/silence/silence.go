// Package silence keeps the nodes of a test HEALTHY although they send no heartbeats.
//
// Many tests register a node without an agent. By default, the server loses such a node after 30 s, and a busy machine
// can take longer than that for any test. So each fixture that opens a server calls [Ignore].
package silence

import "time"

// Ignore sets the server's two limits for the silence of a node to hours. It keeps both if the test has chosen one,
// because that test is about silence. It also keeps the defaults in virtual time, which no busy machine can advance.
func Ignore(unhealthyAfter, pruneAfter *time.Duration) {
	isChosen := *unhealthyAfter != 0 || *pruneAfter != 0
	if isChosen || isVirtualTime() {
		return
	}
	*unhealthyAfter, *pruneAfter = time.Hour, 2*time.Hour
}

// isVirtualTime reports whether the caller is in a bubble of testing/synctest, whose clock starts in the year 2000.
func isVirtualTime() bool { return time.Now().Year() < 2020 }
