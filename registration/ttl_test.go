package registration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// A TTL is "never", a number of seconds, or a duration of Go that may also have days, weeks, months and years.
func TestParseTTL_AcceptsEachUnit(t *testing.T) {
	const day = 24 * time.Hour
	const week, month, year = 7 * day, 30 * day, 365 * day
	for text, want := range map[string]time.Duration{
		"never":          model.RegistrationTTLForever,
		"Never":          model.RegistrationTTLForever,
		"5":              5 * time.Second,
		" 5s ":           5 * time.Second,
		"1000ms":         time.Second,
		"1s":             time.Second,
		"0.5s0.5s":       time.Second,
		"90s":            90 * time.Second,
		"1.5m":           90 * time.Second,
		"5m":             5 * time.Minute,
		"1h30m":          90 * time.Minute,
		"1d":             day,
		"1d12h":          36 * time.Hour,
		"1.5d":           36 * time.Hour,
		"2w":             2 * week,
		"1M":             month,
		"1M1m":           month + time.Minute,
		"1y":             year,
		"1y1M1w1d1h1m1s": year + month + week + day + time.Hour + time.Minute + time.Second,
	} {
		if got, err := model.ParseRegistrationTTL("ttl", text); err != nil || got != want {
			t.Errorf("%q: got %s, %v, want %s", text, got, err, want)
		}
	}
}

// A TTL must be a positive number of whole seconds. The error begins with the name of the field.
func TestParseTTL_RefusesInvalidText(t *testing.T) {
	const field = "entry.ttl"
	for name, texts := range map[string][]string{
		"empty":              {"", " "},
		"not positive":       {"0", "0s", "0d", "-1s", "-1ns", "-5s", "-1d", "1d-12h"},
		"no whole seconds":   {"500ms", "1.5s", "1ns"},
		"too long":           {"300y", "200y200y", "9999999999999999999d", "9223372036854775807h"},
		"an unknown unit":    {"5S", "1D", "1W", "1Y", "5sec", "1dd"},
		"no number":          {"s", "d", ".h", "forever"},
		"a malformed number": {"1..5h", "1e3s", "1_000s", "١s"},
		"trailing text":      {"5s garbage", "1d\x00"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, text := range texts {
				got, err := model.ParseRegistrationTTL(field, text)
				if err == nil || model.CodeOf(err) != model.Invalid || !strings.HasPrefix(err.Error(), field+": ") {
					t.Errorf("%q: got %s, %v, want INVALID for %s", text, got, err, field)
				}
			}
		})
	}
}

// NATS would silently shorten a TTL that is longer than the stream's age limit, so CheckTTL refuses it.
func TestCheckTTL_RefusesATTLBeyondTheAgeLimit(t *testing.T) {
	const ageLimit = 24 * time.Hour
	const field = "ttl" // the name for the error
	var noTTL *time.Duration

	noError(t, registration.CheckTTL(field, noTTL, ageLimit))
	noError(t, registration.CheckTTL(field, new(model.RegistrationTTLForever), ageLimit))
	noError(t, registration.CheckTTL(field, new(ageLimit), ageLimit))
	wantErrorCode(t, registration.CheckTTL(field, new(ageLimit+time.Second), ageLimit), model.Invalid)
}

// An entry is published again after a third of its lifetime, which is its TTL, but at most the stream's age limit.
func TestRefresh_IsAThirdOfTheLifetime(t *testing.T) {
	const ageLimit, noRefresh = 24 * time.Hour, 0
	for _, test := range []struct {
		name string
		ttl  *time.Duration
		want time.Duration
	}{
		{name: "a short TTL", ttl: new(30 * time.Second), want: 10 * time.Second},
		{name: "no TTL", ttl: nil, want: ageLimit / 3},
		{name: "a TTL beyond the age limit", ttl: new(300 * ageLimit), want: ageLimit / 3},
		{name: "never expires", ttl: new(model.RegistrationTTLForever), want: noRefresh},
	} {
		wantEqual(t, test.name, registration.Refresh(test.ttl, ageLimit), test.want)
	}
}

// Any TTL that is accepted is "never" or whole seconds, and stays the same when it is formatted and parsed again.
func FuzzTTL(f *testing.F) {
	for _, text := range []string{"never", "1d12h", "5m0s", "1.5d", "5s garbage", "-1s", "300y", "1M1m"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ttl, err := model.ParseRegistrationTTL("ttl", text)
		if err != nil {
			return
		}

		isWholeSeconds := ttl >= time.Second && ttl%time.Second == 0
		if ttl != model.RegistrationTTLForever && !isWholeSeconds {
			t.Fatalf("%q gave %s", text, ttl)
		}
		again, err := model.ParseRegistrationTTL("ttl", model.FormatRegistrationTTL(ttl))
		noError(t, err)
		wantEqual(t, "TTL after a round trip", again, ttl)
	})
}
