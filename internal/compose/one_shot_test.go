package compose_test

import (
	"strings"
	"testing"
)

func TestTranslate_NotesThatAFailedOneShotRunsAgain(t *testing.T) {
	const awaits = "depends_on: {migrate: {condition: service_completed_successfully}}"
	for file, want := range map[string]bool{
		web(awaits) + "  migrate: {image: a}":                  true,
		web(awaits) + "  migrate: {image: a, restart: 'no'}":   false,
		web("depends_on: [migrate]") + "  migrate: {image: a}": false,
	} {
		if said := findings(accept(t, write(t, file))); strings.Contains(said, `restart: "no"`) != want {
			t.Errorf("%s gives %q", file, said)
		}
	}
}
