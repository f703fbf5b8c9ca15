package deptest_test

import (
	"regexp"
	"strings"
	"testing"
)

// A resolver can reach every area through the registry. It must still leave commits to the areas, which check keys and
// write the audit, and it must change a service through the registry's method, which waits for the discovery feed.
func TestResolvers_TakeNoShortcut(t *testing.T) {
	shortcuts := map[string]string{
		`\.(Mutate\w*|CommitStep|Commits|Store)\b[.(]`:                                      "call a method of an area",
		`\.Services\.(Register|UpdateService|RemoveServices?|SetMaintenance|ReportCheck)\b`: "call the method of Registry",
	}
	callsOfAreas := 0
	eachFile(t, func(path string, data []byte) {
		isResolver := strings.HasPrefix(path, "graph/") && !strings.HasPrefix(path, "graph/transport/")
		if !isResolver || strings.HasSuffix(path, "_test.go") || !isHandWritten(path, data) {
			return
		}
		callsOfAreas += strings.Count(string(data), "registry.Services.")
		for pattern, instead := range shortcuts {
			if use := regexp.MustCompile(pattern).Find(data); use != nil {
				t.Errorf("%s has %s: %s", path, use, instead)
			}
		}
	})
	if callsOfAreas == 0 {
		t.Error("no resolver calls registry.Services: adapt the patterns")
	}
}
