package registry_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A page of selected services reads about as many rows as it returns, also if all services have one of the labels.
func TestGrowth_ASelectedPageReadsWhatItReturns(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var rows atomic.Int64
		server := openWithChecks(t, t.TempDir(), &rows)
		for k := range 300 {
			fixture.NoError(t, fixture.ErrOf3(server.RegisterService(fixture.Ctx, model.RegisterServiceInput{
				Name:    fmt.Sprint("api", k),
				Address: "192.0.2.1",
				Labels:  model.Map{"env": "prod", "team": fmt.Sprint(k % 60)},
			})))
		}
		filter := &model.ServiceFilter{Labels: model.Map{"env": "prod", "team": "7"}}
		synctest.Wait()
		before := rows.Load()

		var names []string
		page := model.PageInput{First: new(3)}
		for range 2 {
			found, err := server.Seen(fixture.Ctx).Services(filter, page)
			fixture.NoError(t, err)
			for _, edge := range found.Edges {
				names = append(names, edge.Node.Name)
			}
			page.After = found.PageInfo.EndCursor
		}

		fixture.Equal(t, "services of both pages", []string{"api7", "api67", "api127", "api187", "api247"}, names)
		if read := rows.Load() - before; read > 30 {
			t.Errorf("two pages read %d rows among 300 services, want at most 30", read)
		}
	})
}
