package browsertest_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestMain(m *testing.M) {
	tier.Default(tier.Full, tier.Browser)
	m.Run()
}
