package scalar_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/graph/scalar"
)

func TestUnmarshalDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30":    30 * time.Second,
		"1d12h": 36 * time.Hour,
		"never": muster.RegistrationTTLForever,
		"-1ns":  muster.RegistrationTTLForever, // as clients send it
	} {
		if got, err := scalar.UnmarshalDuration(text); err != nil || got != want {
			t.Errorf("%s: got %s, %v", text, got, err)
		}
	}
	for _, value := range []any{"soon", "", 30} {
		if got, err := scalar.UnmarshalDuration(value); err == nil {
			t.Errorf("%v: got %s", value, got)
		}
	}
}
