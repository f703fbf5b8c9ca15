package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/load"
)

func TestMain(m *testing.M) {
	load.ShortenProperties()
	m.Run()
}
