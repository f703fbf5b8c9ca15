package await_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/cmd/muster/internal/await"
	"github.com/muster-cloud/muster/model"
)

// answers gives each status once, and then repeats the last.
type answers []model.LinkStatus

func (a *answers) ReachURL(context.Context, string) (*model.Reach, error) {
	status := (*a)[0]
	if len(*a) > 1 {
		*a = (*a)[1:]
	}
	link := &model.Link{Kind: model.LinkCheck, Status: status}
	return &model.Reach{Reachable: status != model.LinkBroken, Links: []*model.Link{link}}, nil
}

func TestAwaitRepaired_FailsOnlyForAnOutageThatOutlastsAnUpdate(t *testing.T) {
	const ok, broken, unknown = model.LinkOK, model.LinkBroken, model.LinkUnknown
	for name, c := range map[string]struct {
		site  answers
		fails bool
	}{
		"stays down":         {answers{broken}, true},
		"recovers slowly":    {answers{broken, broken, broken, ok}, false},
		"enters maintenance": {answers{broken, unknown}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := await.Repaired(t.Context(), &c.site, []string{"https://shop.example/"})
			if (err != nil) != c.fails {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}
