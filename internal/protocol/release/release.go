// Package release names the release that this source belongs to, and compares the releases of two programs.
package release

import (
	"cmp"
	"fmt"
	"strings"
)

// Next is the coming release. Raise it after each release.
const Next = "0.14.0"

// Number identifies a release without its patches. Patches of one release always work together.
type Number struct{ Major, Minor int }

// Of returns the release of a version such as 0.12.1 or 0.12.0-dev. It returns false for other text, such as "dev".
func Of(version string) (n Number, ok bool) {
	_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d.", &n.Major, &n.Minor)
	return n, err == nil
}

// Before reports whether n is an earlier release than other.
func (n Number) Before(other Number) bool {
	return cmp.Or(cmp.Compare(n.Major, other.Major), cmp.Compare(n.Minor, other.Minor)) < 0
}

// Previous returns the release before n. The number of a major release, such as 1.0, doesn't tell which release came
// before it, so Previous then returns the first release of the previous major version.
func (n Number) Previous() Number {
	if n.Minor == 0 {
		return Number{Major: n.Major - 1}
	}
	return Number{n.Major, n.Minor - 1}
}

// Following returns the minor release after n.
func (n Number) Following() Number { return Number{n.Major, n.Minor + 1} }

// String returns the first version of the release, such as 0.12.0.
func (n Number) String() string { return fmt.Sprintf("%d.%d.0", n.Major, n.Minor) }

// IsLater reports whether a version belongs to a later release than this source.
func IsLater(version string) bool {
	own, _ := Of(Next)
	other, ok := Of(version)
	return ok && own.Before(other)
}
