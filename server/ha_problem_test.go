package server_test

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/internal/test/inbox"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// readers returns what why, cluster health, the console and the metrics say at the leader.
func (c *several) readers() (said map[string]string, problems []model.Problem) {
	leader := c.settle()
	why, err := c.api.Why(c.t.Context(), "", 1)
	check(c.t, err)
	health, err := c.api.ClusterHealth(c.t.Context())
	check(c.t, err)
	page := c.stream(leader, c.key, "subscription { overview { why { problems { code } } } }", "")
	defer page.Close()
	request, _ := http.NewRequest(http.MethodGet, "http://"+c.all[leader].o.Listen+"/metrics", nil)
	request.Header.Set("Authorization", "Bearer "+c.key)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	check(c.t, err)
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	check(c.t, err)
	metric := regexp.MustCompile(`muster_problems\{code="\w+",kind="APP",severity="WARNING",subject="web"\} 1`)
	return map[string]string{
		"why":            fmt.Sprint(why.Problems),
		"cluster health": fmt.Sprint(health.Problems),
		"the console":    page.Await("problems").Data,
		"the metric":     string(metric.Find(metrics)),
	}, health.Problems
}

func TestSeveral_AProblemOutlastsItsLeader(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	const (
		code  = "APP_UNHEALTHY"
		query = "subscription { healthChanges(all: true) { status problem { id code } } }"
	)
	box, c := inbox.HTTP(t), newSeveral(t, nil, "s2", "s3")
	_, err := c.api.AddAlertTarget(t.Context(), model.AddAlertTargetInput{Name: "hook", URL: box.URL, After: new(time.Duration)})
	check(t, err)
	agree := func(open bool, messages int) (id string) {
		t.Helper()
		eventually(t, fmt.Sprint("all readers have the problem: ", open), func() bool {
			said, problems := c.readers()
			if k := slices.IndexFunc(problems, func(p model.Problem) bool { return p.Code == code }); k >= 0 {
				id = problems[k].ID
			}
			maps.DeleteFunc(said, func(_, text string) bool { return strings.Contains(text, code) == open })
			alerts := map[string]bool{} // a leader that stops may have sent one without recording it
			for _, item := range box.Accepted() {
				if strings.Contains(item.Body, code) {
					alerts[item.Body] = true
				}
			}
			return len(said) == 0 && len(alerts) == messages
		})
		return id
	}
	watcher := c.stream(c.follower(), c.key, query, "")
	in := model.DeployAppInput{Name: "web"} // no node has room for it
	in.Command = []string{"serve"}
	_, err = c.api.DeployApp(t.Context(), in)
	check(t, err)
	id := agree(true, 1)
	watcher.Await(id, "WARNING")
	watcher.Close()

	c.stop(c.settle())
	if next := agree(true, 1); next != id {
		t.Errorf("the next leader has %s for %s", next, id)
	}
	_, err = c.api.StopApp(t.Context(), "web")
	check(t, err)
	agree(false, 2)
	e := c.stream(c.settle(), c.key, query, watcher.LastID).Await(code)
	if !strings.Contains(e.Data, id) || !strings.Contains(e.Data, "RESOLVED") {
		t.Errorf("after its beginning, a watcher gets %s", e.Data)
	}
}
