package compose_test

import (
	"strings"
	"testing"
)

func TestScrapeLabels_NoteAMissingPort(t *testing.T) {
	for keys, isNoted := range map[string]bool{
		"labels: [prometheus.io/scrape=true]":                                        true,
		"labels: [prometheus.io/scrape=true, prometheus.io/port=http]\nexpose: [80]": true,
		"labels: [prometheus.io/scrape=true, prometheus.io/port=91]":                 false,
		"labels: [prometheus.io/scrape=true]\nexpose: [80]":                          false,
	} {
		found := findings(accept(t, write(t, web(keys))))
		if strings.Contains(found, "set the label prometheus.io/port") != isNoted {
			t.Errorf("%s: findings = %q, want a note: %t", keys, found, isNoted)
		}
	}
}
