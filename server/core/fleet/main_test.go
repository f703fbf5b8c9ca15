package fleet_test

import (
	"testing"

	"github.com/muster-cloud/muster/server/core/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
