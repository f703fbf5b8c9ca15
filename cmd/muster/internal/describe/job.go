package describe

import (
	"strings"
	"time"

	"github.com/muster-cloud/muster/internal/text/schedule"
)

// JobTimes returns times in the zone of their schedule.
func JobTimes(times []time.Time, zone string) string {
	var texts []string
	for _, t := range times {
		texts = append(texts, schedule.Format(t, zone))
	}
	return strings.Join(texts, ", ")
}
