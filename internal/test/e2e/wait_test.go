package e2e_test

import (
	"testing"

	"github.com/muster-cloud/muster/internal/test/wait"
)

const waitLimit = wait.Limit

func poll(holds func() bool) bool { return wait.Poll(holds) }

func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	wait.Until(t, what, holds)
}
