package cli

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/muster-cloud/muster/cli/internal/buildversion"
)

// packageVersion is the VERSION of `make package`; empty: none was given. The linker sets it, so it cannot be a
// constant.
var packageVersion string

// version returns the version of this program: packageVersion, else that of its source.
func version() string { return readBuildInfo().Version }

// buildInfo is the output of `muster version`.
type buildInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"`
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func readBuildInfo() buildInfo {
	build, _ := debug.ReadBuildInfo()
	source := buildversion.Of(build)
	return buildInfo{
		Version:  cmp.Or(packageVersion, source.Version),
		Commit:   source.Commit,
		Modified: source.Modified,
		Go:       runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
}

func (i buildInfo) String() string {
	return fmt.Sprintf("muster %s (%s, %s%s)", i.Version, i.Go, i.Platform, commitSuffix(i))
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: exactly(0, "no arguments"),
		RunE: func(c *cobra.Command, _ []string) error {
			info := readBuildInfo()
			return a.write(info, func(w io.Writer) {
				_, _ = fmt.Fprintln(w, info)
			})
		},
	}
}

func commitSuffix(info buildInfo) string {
	if info.Commit == "" {
		return ""
	}
	suffix := ", " + info.Commit[:min(12, len(info.Commit))]
	if info.Modified {
		suffix += " and changes"
	}
	return suffix
}
