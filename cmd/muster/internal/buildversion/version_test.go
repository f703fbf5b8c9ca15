package buildversion_test

import (
	"runtime/debug"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/muster-cloud/muster/cmd/muster/internal/buildversion"
)

func build(version, committed string) *debug.BuildInfo {
	b := &debug.BuildInfo{Main: debug.Module{Version: version}}
	if committed != "" {
		b.Settings = []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef"},
			{Key: "vcs.time", Value: committed},
		}
	}
	return b
}

// The cases are in ascending order, and all are later than the releases that print 0.1.0.
func TestOf(t *testing.T) {
	earlier := "0.1.0"
	for _, c := range []struct {
		name  string
		build *debug.BuildInfo
		want  string
	}{
		{"no git", build("(devel)", ""), "0.14.0-dev"},
		{"go install", build("v0.0.0-20260102030405-fedcba987654", ""), "0.14.0-dev.20260102030405+fedcba9"},
		{"a checkout", build("(devel)", "2026-02-01T10:00:00+01:00"), "0.14.0-dev.20260201090000+0123456"},
		{
			"changes after a tag",
			build("v0.1.1-0.20260301000000-0123456789ab+dirty", "2026-03-01T00:00:00Z"),
			"0.14.0-dev.20260301000000+0123456",
		},
		{"a tag", build("v0.14.0", "2026-04-01T00:00:00Z"), "0.14.0"},
	} {
		got := buildversion.Of(c.build).Version
		if got != c.want || semver.Compare("v"+got, "v"+earlier) <= 0 {
			t.Errorf("%s: it is %s, want %s, and later than %s", c.name, got, c.want, earlier)
		}
		earlier = got
	}
}
