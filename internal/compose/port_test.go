package compose_test

import (
	"strings"
	"testing"
)

func TestTranslate_NotesWhoReachesALoopbackPort(t *testing.T) {
	for port, want := range map[string]bool{"127.0.0.1:3306:3306": true, "3306:3306": false} {
		said := findings(accept(t, write(t, web("ports: ['"+port+"']"))))
		if strings.Contains(said, "other projects on its machine") != want {
			t.Errorf("%s gives %q", port, said)
		}
	}
}
