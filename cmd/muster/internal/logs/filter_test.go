package logs

import (
	"testing"
	"time"
)

func TestParseLogTime(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"90m":                      "2026-03-10T09:30:00Z",
		"2d":                       "2026-03-08T11:00:00Z",
		"9:15":                     "2026-03-10T08:15:00Z",
		"23:00:05":                 "2026-03-09T22:00:05Z",
		"2026-03-02":               "2026-03-01T23:00:00Z",
		"2026-03-02 14:30":         "2026-03-02T13:30:00Z",
		"2026-03-02T14:30:00.125Z": "2026-03-02T14:30:00.125Z",
		"2026-13-02":               "",
		"soon":                     "",
	} {
		got := ""
		if at, err := parseLogTime("--since", text, now); err == nil {
			got = at.UTC().Format(time.RFC3339Nano)
		}
		if got != want {
			t.Errorf("%s is %q, want %q", text, got, want)
		}
	}
}
