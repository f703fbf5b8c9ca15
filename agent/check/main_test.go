package check_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/muster-cloud/muster/internal/test/tier"
)

func TestMain(m *testing.M) {
	tier.Select()
	goleak.VerifyTestMain(m)
}
