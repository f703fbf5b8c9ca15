package registry_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestCopy_KeyOfTheOriginalSeesItsEndAndNoSuccessor(t *testing.T) {
	t.Parallel()
	inShop(t, []int{8192}, func(t *testing.T, s *shop) {
		s.up(shopFile("web"))
		key := s.systemKeyOf("shop")
		s.orderTry(model.CopyProjectInput{})
		s.awaitTry("RUNNING")
		s.removeTry()
		s.awaitTry("gone")
		next := shopFile("payroll")
		next.Name = "try"
		s.apply(next)
		s.pass(5 * time.Second)

		changes, err := s.Changes(key, nil, nil, new(model.MaxPage))
		wantCode(t, err, "")
		same(t, "more changes", false, changes.PageInfo.HasNextPage)
		var logged []string
		for _, e := range changes.Edges {
			logged = append(logged, fmt.Sprint(e.Node.ObjectID, " deleted: ", e.Node.Deleted), e.Node.Object)
		}
		s.has(logged, "project:try deleted: true", "app-2 deleted: true", "!payroll")
	})
}
