package targettest_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/model"
)

func TestMarker_ReplacesTheEarlierOne(t *testing.T) {
	for kind, place := range targets(t) {
		var names [2]string
		for k := range names {
			var err error
			if names[k], err = backup.WriteMarker(t.Context(), place, "aa"); err != nil {
				t.Fatalf("%s: %v", kind, err)
			}
		}
		if err := backup.ReadMarker(t.Context(), place, names[0]); model.CodeOf(err) != model.NotFound {
			t.Errorf("%s, the earlier marker: %v", kind, err)
		}
		if err := backup.ReadMarker(t.Context(), place, names[1]); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}
