package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func TestSeveral_TheNextLeaderDeliversAWaitingAlert(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	box := inbox.HTTP(t)
	box.Refuse(func(inbox.Item) int { return http.StatusBadGateway })
	c := newSeveral(t, nil)
	_, err := c.api.AddAlertTarget(t.Context(), model.AddAlertTargetInput{Name: "hook", URL: box.URL, After: new(time.Duration)})
	check(t, err)
	c.join("s2") // two servers are at risk
	eventually(t, "the leader tries", func() bool { return len(box.Refused()) > 0 })
	c.join("s3")
	c.risks("")
	c.stop(c.settle())
	box.Refuse(nil)
	first := box.Refused()[0].Body
	eventually(t, "the same message arrives", func() bool {
		return slices.ContainsFunc(box.Accepted(), func(item inbox.Item) bool { return item.Body == first })
	})
	if !strings.Contains(first, `"type":"problem"`) {
		t.Errorf("the message is %s", first)
	}
}
