package access_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

func TestSession_EndsWithTheOverlapOfARotation(t *testing.T) {
	t.Parallel()
	const nodeMemoryMB = 4096
	fixture.WithCluster(t, []int{nodeMemoryMB}, func(t *testing.T, s *fixture.Cluster) {
		k, holder := createKey(t, s.Server, "team", model.Operator)
		session, _ := s.Session(t, holder)
		_, text, _, err := s.Access.RotateAccessKey(fixture.Ctx, k.ID, 10*time.Second)
		fixture.NoError(t, err)
		s.Advance(time.Minute)
		fixture.Equal(t, "the session works", false, s.Access.Opens(session))
		fixture.Equal(t, "the new secret works", true, s.Access.Opens(text))
	})
}
