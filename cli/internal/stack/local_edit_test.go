package stack_test

import (
	"os"
	"testing"
	"time"
)

func TestComposeExec_NamesAnEditThatHasNotArrived(t *testing.T) {
	c := newCluster(t, 1)
	c.enter("shop", threeServices)
	c.muster(0, "compose up -d db")
	outside := fileWith(t, "")
	c.write("compose.override.yaml",
		"services: {db: {volumes: ['./db.conf:/a', './conf:/b:ro', './dumps:/c', '"+outside+":/d']}}")
	for _, step := range []struct {
		file, flags string
		noted       bool
	}{
		{"db.conf", "-T", true},
		{"conf/site", "-T", true},
		{"dumps/monday", "", true},
		{"dumps/monday", "-T", false},
		{"unmounted", "", false},
		{outside, "", false},
	} {
		c.write(step.file, "edited")
		for _, age := range []time.Duration{-time.Hour, time.Hour} {
			check(t, os.Chtimes(step.file, time.Time{}, time.Now().Add(-age)))
			_, said := c.try("compose exec " + step.flags + " db reload") // a simulated node runs no command
			mentions(t, said, "muster compose restart db", step.noted && age < 0)
		}
	}
}
