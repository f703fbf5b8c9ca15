//go:build linux && !client

package cli_test

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/model"
)

// The views that judge an object.
const (
	viewQuery    = "the query"
	viewWhy      = "why"
	viewConsole  = "the console"
	viewPlain    = "a plain subscription from the beginning"
	viewAll      = "a subscription with all from the beginning"
	viewNewPlain = "a new plain subscription"
	viewNewAll   = "a new subscription with all"
)

// judgement is what one view says about one object.
type judgement struct {
	severity model.Severity
	reason   string
}

// healthViews has the judgements by the id of the object, and then by the view.
type healthViews map[string]map[string]judgement

func (v healthViews) add(id, view string, said judgement) {
	if v[id] == nil {
		v[id] = map[string]judgement{}
	}
	v[id][view] = said
}

// readViews asks each view about each node, instance, service and app.
func (c *scriptedCluster) readViews() healthViews {
	views := healthViews{}
	for _, row := range c.readOverview() {
		views.add(row.ID, viewConsole, judgement{row.Severity, row.Reason})
	}
	var lists map[string]struct{ Nodes []judgedObject }
	c.mustAsk(`{ nodes { nodes { id severity reason } } instances { nodes { id severity reason } }
		services { nodes { id severity reason } } apps { nodes { id severity reason } } }`, nil, &lists)
	for _, list := range lists {
		for _, listed := range list.Nodes {
			views.add(listed.ID, viewQuery, judgement{listed.Severity, listed.Reason})
		}
	}
	for id := range views {
		views.add(id, viewWhy, judgement{severity: c.why(id).Severity})
	}
	for view, subscription := range map[string]*healthSubscription{
		viewPlain:    c.plain,
		viewAll:      c.all,
		viewNewPlain: c.readPresentState(false),
		viewNewAll:   c.readPresentState(true),
	} {
		for id, said := range subscription.lastEvents() {
			if views[id] != nil {
				views.add(id, view, said)
			}
		}
	}
	return views
}

// disagreements returns a sentence for each broken rule:
//
//  1. All views give an object one severity and one reason. Only an app that is well needs no reason.
//  2. The cluster has the severity of its worst problem, and a problem exactly if one of its objects has.
//  3. A service that is CRITICAL because it is unhealthy has no fresh entry in the feed.
func (c *scriptedCluster) disagreements(views healthViews) (faults []string) {
	for id, said := range views {
		faults = append(faults, disagreementsAbout(id, said)...)
	}
	return slices.Concat(faults, c.disagreementsOfLists(views), c.disagreementsAboutCluster(views), c.unhealthyEntries())
}

func disagreementsAbout(id string, said map[string]judgement) (faults []string) {
	want := judgement{said[viewWhy].severity, said[viewConsole].reason}
	isApp := strings.HasPrefix(id, "app-")
	needsReason := want.severity.IsProblem() || !isApp
	if needsReason && want.reason == "" {
		faults = append(faults, id+" has no reason")
	}
	for view, got := range said {
		// The reason of an app follows its replicas, and a new reason alone causes no event of the app.
		mayLag := isApp && view == viewAll
		hasReason := needsReason && view != viewWhy && !mayLag
		if got.severity != want.severity || hasReason && got.reason != want.reason {
			faults = append(faults, fmt.Sprintf("%s is %+v, but %s says %+v", id, want, view, got))
		}
	}
	return faults
}

// disagreementsOfLists compares the commands that list objects with the queries.
func (c *scriptedCluster) disagreementsOfLists(views healthViews) (faults []string) {
	for _, noun := range []string{"instance", "service"} {
		_, list := c.runCommand(noun, "list")
		for line := range strings.Lines(list) {
			want := views[strings.Fields(line)[0]][viewQuery]
			if want.severity.IsProblem() && !strings.Contains(line, string(want.severity)+": "+want.reason) {
				faults = append(faults, fmt.Sprintf("the list lacks %+v: %s", want, line))
			}
		}
	}
	if want := views["app-1"][viewQuery]; want.severity.IsProblem() {
		if _, list := c.runCommand("app", "list"); !strings.Contains(list, want.reason) {
			faults = append(faults, fmt.Sprintf("the list of apps lacks %q: %s", want.reason, list))
		}
	}
	return faults
}

var severityOfProblemMetric = regexp.MustCompile(`(?m)^muster_problems.*severity="(\w+)"`)

func (c *scriptedCluster) disagreementsAboutCluster(views healthViews) (faults []string) {
	var answer struct {
		ClusterHealth struct {
			judgedObject
			Why      judgedObject
			Problems []struct {
				Severity model.Severity
				Notice   bool
			}
		}
	}
	c.mustAsk(`{ clusterHealth { severity reason why { severity } problems { severity notice } } }`, nil, &answer)
	cluster := answer.ClusterHealth

	var ofProblems, ofMetrics, ofObjects []model.Severity
	for _, problem := range cluster.Problems {
		if !problem.Notice {
			ofProblems = append(ofProblems, problem.Severity)
		}
	}
	for _, match := range severityOfProblemMetric.FindAllStringSubmatch(c.readMetrics(), -1) {
		ofMetrics = append(ofMetrics, model.Severity(match[1]))
	}
	for _, said := range views {
		ofObjects = append(ofObjects, said[viewWhy].severity)
	}
	for view, got := range map[string]model.Severity{
		"why": cluster.Why.Severity, "its problems": worstOf(ofProblems), "the metrics": worstOf(ofMetrics),
	} {
		if got != cluster.Severity {
			faults = append(faults, fmt.Sprintf("the cluster is %s, but %s in %s", cluster.Severity, got, view))
		}
	}
	if cluster.Severity.IsProblem() != worstOf(ofObjects).IsProblem() {
		faults = append(faults, fmt.Sprintf("the cluster is %s, but its objects are %s", cluster.Severity, ofObjects))
	}

	code, printed := c.runCommand("cluster", "health")
	firstLine, _, _ := strings.Cut(printed, "\n")
	if !strings.Contains(firstLine, string(cluster.Severity)) || !strings.Contains(firstLine, cluster.Reason) {
		faults = append(faults, fmt.Sprintf("cluster health begins with %q, want %+v", firstLine, cluster.judgedObject))
	}
	if (code == exit.Degraded) != cluster.Severity.IsProblem() {
		faults = append(faults, fmt.Sprintf("cluster health exits with %d for %s", code, cluster.Severity))
	}
	return faults
}

func worstOf(severities []model.Severity) model.Severity {
	for _, severity := range []model.Severity{model.SeverityCritical, model.SeverityWarning} {
		if slices.Contains(severities, severity) {
			return severity
		}
	}
	return model.SeverityOK
}

func (c *scriptedCluster) unhealthyEntries() (faults []string) {
	for _, entry := range c.entries() {
		for _, owner := range entry.Owners {
			var answer struct {
				Service struct {
					Severity model.Severity
					Health   model.ServiceHealth
				}
			}
			c.mustAsk(`query ($id: ID!) { service(id: $id) { severity health } }`, object{"id": owner}, &answer)
			isDown := answer.Service.Severity == model.SeverityCritical && answer.Service.Health != model.HealthOK
			if isDown && !entry.Stale {
				faults = append(faults, owner+" is CRITICAL, and has a fresh entry")
			}
		}
	}
	return faults
}

func (c *scriptedCluster) readMetrics() string {
	response, err := c.http.Get(c.url + "/metrics")
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}
