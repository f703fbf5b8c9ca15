package spec

import (
	"path"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cli/internal/exit"
	"github.com/muster-cloud/muster/cli/internal/output"
	"github.com/muster-cloud/muster/model"
)

// ParseMounts parses NAME:/path and /host/path:/path, optionally followed by :ro, :rw, :shared or :ro,shared.
func ParseMounts(list []string) ([]model.VolumeMount, error) {
	var mounts []model.VolumeMount
	for _, entry := range list {
		source, rest, _ := strings.Cut(entry, ":")
		inside, mode, hasMode := strings.Cut(rest, ":")
		options := strings.Split(strings.ToLower(mode), ",")
		shared := slices.Contains(options, "shared")
		options = slices.DeleteFunc(options, func(option string) bool { return option == "shared" })
		mode = strings.Join(options, ",")
		if source == "" || inside == "" || hasMode && len(options) > 0 && mode != "ro" && mode != "rw" {
			return nil, exit.UsageError(
				"--volume %s is not NAME:/PATH or /HOST/PATH:/PATH, optionally followed by :ro or :shared",
				output.Quote(entry))
		}
		m := model.VolumeMount{Path: inside, ReadOnly: mode == "ro", Shared: shared}
		if path.IsAbs(source) {
			m.HostPath = source
		} else {
			m.Name = source
		}
		mounts = append(mounts, m)
	}
	return mounts, nil
}
