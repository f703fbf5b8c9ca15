package daemon

import (
	"fmt"
	"go/version"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/doctor"
)

// patchedGo is the newest patch of the Go that releases are built with. It equals GO_PATCH in the Makefile.
const patchedGo = "go1.27.5"

// examineGo returns a warning if an older Go than patchedGo has built the program. builtBy is a runtime.Version.
func examineGo(builtBy string) []doctor.Finding {
	builtBy, _, _ = strings.Cut(builtBy, " ") // experiments may follow
	if !version.IsValid(builtBy) || version.Compare(builtBy, patchedGo) >= 0 {
		return nil
	}
	text := fmt.Sprintf("muster was built by %s, which is outdated and lacks security fixes; "+
		"build it again: GOTOOLCHAIN=%s make build", builtBy, patchedGo)
	return []doctor.Finding{{Check: "go", Level: doctor.Warn, Text: text}}
}
