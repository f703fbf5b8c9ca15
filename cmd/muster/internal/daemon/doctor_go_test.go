package daemon

import "testing"

func TestDoctor_WarnsOfAnOutdatedGo(t *testing.T) {
	for builtBy, want := range map[string]int{
		"go1.27.0":            1,
		"go1.27.1":            1,
		"go1.27.1 X:nodwarf5": 1,
		"go1.27.1-X:nodwarf5": 1,
		patchedGo:             0,
		"go1.27.100":          0,
		"go1.99.0":            0,
		"devel go1.99-abcdef": 0,
	} {
		if got := examineGo(builtBy); len(got) != want {
			t.Errorf("%s: %v", builtBy, got)
		}
	}
}
