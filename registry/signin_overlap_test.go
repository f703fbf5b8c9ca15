package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestSession_EndsWithTheOverlapOfARotation(t *testing.T) {
	t.Parallel()
	inShop(t, []int{4096}, func(t *testing.T, s *shop) {
		k, holder := s.key(t, "team", model.Operator)
		session, _ := s.session(t, holder)
		_, text, _, err := s.RotateAccessKey(ctx, k.ID, 10*time.Second)
		wantCode(t, err, "")
		s.pass(time.Minute)
		same(t, "the session works", false, s.Opens(session))
		same(t, "the new secret works", true, s.Opens(text))
	})
}
