package build_test

import (
	"path/filepath"
	"strings"
	"testing"
)

// firstBuild is a go whose download ends only after SQLite is compiled. It waits until the output shows each step.
// script creates that file after it starts the build, and an error message of grep would count as a compiled package.
const firstBuild = `shows() {
	for _ in {1..3000}; do grep -qs "$1" output && return; sleep 1; done
	exit 1
}
case $* in
list*) [ -e downloaded ] && printf 'one\ntwo\nthree\n' ;;
mod*) shows 'build: downloading modules, 1 packages compiled'; touch downloaded ;;
*sqlite3) echo one >&2 ;;
*cmd/muster) echo two >&2; shows 'build: 2 of at most 3 packages compiled' ;;
esac
`

func TestBinary_CompilesDuringDownloadsAndShowsProgress(t *testing.T) {
	const build = "internal/build/binary.sh bin/muster false"
	for name, c := range map[string]struct{ line, want string }{
		"on a terminal": {"script --quiet --return --flush --command '" + build + "' output", "\r\x1b[Kbuild: bin/muster ("},
		"in a file":     {build + " >output 2>&1 && cat output", " s)\nbuild: bin/muster ("},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := withFakeGo(t, "binary.sh", firstBuild)("bash", "-c", c.line)
			write(t, filepath.Join(cmd.Dir, "fakes/sleep"), "#!/bin/sh\nexec /bin/sleep 0.02\n")
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), c.want) {
				t.Errorf("%v: %q", err, out)
			}
		})
	}
}
