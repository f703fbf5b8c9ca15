package units

import "time"

// Time reads a date with an optional time, or a time of day, which it puts on the date of now. A time without a zone is
// in the zone of now.
func Time(text string, now time.Time) (t time.Time, hasDate, isValid bool) {
	for _, clock := range []string{"15:04:05Z07:00", "15:04:05", "15:04Z07:00", "15:04"} {
		for _, layout := range []string{time.DateOnly, time.DateOnly + "T" + clock, time.DateOnly + " " + clock} {
			if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
				return t, true, true
			}
		}
		today := now.Format(time.DateOnly) + " " + text
		if t, err := time.ParseInLocation(time.DateOnly+" "+clock, today, now.Location()); err == nil {
			return t, false, true
		}
	}
	return time.Time{}, false, false
}
