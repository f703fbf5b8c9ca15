package registration

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/model"
)

// refreshesPerTTL is the number of times that an entry is published within its TTL.
const refreshesPerTTL = 3

// wireTTL is the JSON format of a TTL.
type wireTTL struct{ *time.Duration }

// IsZero reports whether there is no TTL.
func (t wireTTL) IsZero() bool { return t.Duration == nil }

// MarshalJSON writes "never" or a duration in Go's format.
func (t wireTTL) MarshalJSON() ([]byte, error) {
	return json.Marshal(model.FormatRegistrationTTL(*t.Duration))
}

// UnmarshalJSON accepts the formats of all publishers: a text or a number of nanoseconds. Null and values of 0 or less
// mean no TTL.
func (t *wireTTL) UnmarshalJSON(data []byte) error {
	t.Duration = nil
	if string(data) == "null" {
		return nil
	}
	var text string
	if data[0] == '"' {
		if err := json.Unmarshal(data, &text); err != nil {
			return err
		}
		return t.parse(text)
	}
	ns, err := strconv.ParseFloat(string(data), 64)
	if err != nil || ns >= 1<<63 {
		return fmt.Errorf("ttl: %.80q is not a duration", data)
	}
	if ttl := time.Duration(ns); ttl > 0 {
		t.Duration = &ttl
	}
	return nil
}

// parse also accepts values that muster does not permit for its own entries, such as fractions of a second. The
// publisher and the NATS server determine them.
func (t *wireTTL) parse(text string) error {
	ttl, err := time.ParseDuration(text)
	if err != nil && text != "" {
		if _, err := strconv.ParseFloat(text, 64); err == nil { // seconds for people, nanoseconds for publishers
			return fmt.Errorf("ttl: %.80q has no unit", text)
		}
		ttl, err = model.ParseRegistrationTTL("ttl", text)
		if err != nil {
			return err
		}
	}
	if ttl > 0 || ttl == model.RegistrationTTLForever {
		t.Duration = &ttl
	}
	return nil
}

// CheckTTL returns INVALID for a TTL that is longer than maxAge, the age limit of the stream. The server would shorten
// it without an error.
func CheckTTL(field string, ttl *time.Duration, maxAge time.Duration) error {
	if ttl != nil && *ttl > maxAge {
		return model.InvalidField(field,
			"%s is longer than the feed keeps an entry, %s; give a shorter one, or never", *ttl, maxAge)
	}
	return nil
}

// Refresh returns how long after a publication an entry is published again: a third of its TTL, or of maxAge if it has
// none. It returns 0 for an entry that never expires.
func Refresh(ttl *time.Duration, maxAge time.Duration) time.Duration {
	switch {
	case ttl == nil:
		return maxAge / refreshesPerTTL
	case *ttl == model.RegistrationTTLForever:
		return 0
	default:
		return min(*ttl, maxAge) / refreshesPerTTL
	}
}
