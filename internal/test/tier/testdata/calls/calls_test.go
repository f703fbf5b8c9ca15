package calls_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestSilent(*testing.T) {}

func TestHasIt(t *testing.T) { tier.Require(t, tier.Quick, "sh") }

func TestLacksIt(t *testing.T) { tier.Require(t, tier.Quick, "sh", "no-such-program") }

func TestLong(t *testing.T) { tier.Require(t, tier.Full) }
