package health_test

import (
	"testing"

	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
