package graph_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/internal/test/tmpfs"
)

func TestMain(m *testing.M) {
	tmpfs.Use()
	tier.Select()
	m.Run()
}
