package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
)

func TestCopy_AnAppWaitsForTheDatabaseOfItsCompletedMigration(t *testing.T) {
	t.Parallel()
	inCopiedShop(t, func(t *testing.T, s *shop) {
		s.acts["db"] = "sick"
		s.orderTry(model.CopyProjectInput{})
		s.pass(15 * time.Second)
		same(t, "what starts before the database is healthy", []string{"db"}, s.starts)
		delete(s.acts, "db")
		s.awaitTry("RUNNING")
		same(t, "what starts", []string{"db", "web"}, s.starts)
	})
}
