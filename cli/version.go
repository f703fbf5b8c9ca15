package cli

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// sourceVersion is the version of builds from a checkout that is no tagged release.
const sourceVersion = "0.1.0"

// packageVersion is the VERSION of `make package`; empty: none was given. The linker sets it, so it cannot be a
// constant.
var packageVersion string

// version returns the version of this program: packageVersion, else the version that Go records for
// `go install …@VERSION` or a build of a tagged commit, else sourceVersion.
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
	info := buildInfo{
		Version: cmp.Or(packageVersion, sourceVersion), Go: runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
	}
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return info
	}
	recorded, _, _ := strings.Cut(build.Main.Version, "+") // +dirty marks changes, which are in vcs.modified
	switch {
	case module.IsPseudoVersion(recorded): // has the commit also where there is no checkout
		info.Commit, _ = module.PseudoVersionRev(recorded)
	case semver.IsValid(recorded) && packageVersion == "":
		info.Version = strings.TrimPrefix(recorded, "v")
	}
	for _, setting := range build.Settings {
		switch setting.Key {
		case "vcs.revision":
			info.Commit = setting.Value
		case "vcs.modified":
			info.Modified = setting.Value == "true"
		}
	}
	return info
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
