package e2e_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// watched has the filter of a stream, and the same filter written independently, without the
// registry's code.
type watched struct {
	field  string
	filter map[string]any
	// wants tells of an object as it is after a row, or as it is now, whether it
	// matches the filter.
	wants func(*row) bool
}

// everyWatched are the streams that the clients choose from, for nodes by uid.
func everyWatched(nodes []string) []watched {
	node := func(r *row) bool { return r.kind == "NODE" }
	instance := func(r *row) bool { return r.kind == "INSTANCE" }
	running := func(r *row) bool { return instance(r) && r.own.Status == "RUNNING" }
	even := func(r *row) bool { return node(r) && r.own.Labels["half"] == "even" && r.own.Status == "HEALTHY" }
	every := []watched{
		{"nodeChanges", nil, node},
		{"instanceChanges", nil, instance},
		{"healthChanges", nil, func(r *row) bool { return r.kind != "PROBLEM" }},
		{"nodeChanges", map[string]any{"schedulable": true}, func(r *row) bool { return node(r) && r.own.Schedulable }},
		{"nodeChanges", map[string]any{"labels": map[string]string{"half": "even"}, "status": []string{"HEALTHY"}}, even},
		{"instanceChanges", map[string]any{"status": []string{"RUNNING"}}, running},
		{"instanceChanges", map[string]any{"status": []string{"FAILED", "LOST"}}, func(r *row) bool { return instance(r) && (r.own.Status == "FAILED" || r.own.Status == "LOST") }},
		{"healthChanges", map[string]any{"kinds": []string{"NODE", "CLUSTER"}}, func(r *row) bool { return node(r) || r.kind == "CLUSTER" }},
	}
	for _, uid := range nodes {
		on := func(r *row) bool { return instance(r) && r.own.NodeUID == uid }
		every = append(every,
			watched{"instanceChanges", map[string]any{"nodeId": uid}, on},
			watched{"instanceChanges", map[string]any{"nodeId": uid, "status": []string{"RUNNING"}}, func(r *row) bool { return on(r) && running(r) }},
			watched{"healthChanges", map[string]any{"nodeId": uid}, func(r *row) bool { return on(r) || node(r) && r.object == uid }},
			watched{"healthChanges", map[string]any{"nodeId": uid, "kinds": []string{"INSTANCE"}}, on},
		)
	}
	return every
}

// document is the subscription, with everything that is compared.
func (w watched) document() string {
	object, input := "node { id uid status schedulable revision }", "NodeFilter"
	switch w.field {
	case "instanceChanges":
		object, input = "instance { id status generation revision }", "InstanceFilter"
	case "healthChanges":
		object += " instance { id status generation revision } condition { name status } derived"
		input = "HealthFilter"
	}
	return fmt.Sprintf(`subscription Watch($since: Cursor, $initial: Boolean, $filter: %s) { %s(since: $since, initial: $initial, filter: $filter) { type cursor revision at kind reason actor previousStatus status left %s } }`,
		input, w.field, object)
}

func (w watched) String() string { return fmt.Sprintf("%s%v", w.field, w.filter) }

// tells reports whether a stream gets a row, and whether because the object
// has left what it selects.
func (w watched) tells(r *row) (deliver, left bool) {
	if w.field == "healthChanges" {
		hasNewReason := r.kind != "CLUSTER" && r.before != nil && r.healthReason != r.before.healthReason
		return w.wants(r) && (r.status != r.previousStatus || r.deleted || hasNewReason), r.deleted
	}
	now, was := w.wants(r) && !r.deleted, r.before != nil && w.wants(r.before)
	return now || was, !now
}

func (w watched) reasonOf(r *row) string {
	if w.field == "healthChanges" {
		return r.healthReason
	}
	return r.reason
}

// receivedChange is a change that a stream receives.
type receivedChange struct {
	revision int64
	line     string
}

// expected is all that a stream that was there from the beginning is told.
func (w watched) expected(o *oracle, rows []*row) []receivedChange {
	var all []receivedChange
	for _, r := range rows {
		if deliver, left := w.tells(r); deliver {
			all = append(all, receivedChange{r.revision, o.line(r, w.reasonOf(r), left)})
		}
	}
	return all
}

// state has the matching objects at a revision, with their status and newest revision.
func (w watched) state(rows []*row, revision int64) map[string]string {
	state := map[string]string{}
	for _, r := range rows[:revision] {
		delete(state, r.object)
		if !r.deleted && w.wants(r) && (r.kind != "CLUSTER" || r.status == "HOLDS") {
			state[r.object] = fmt.Sprintf("%s at %d", r.status, r.own.Revision)
		}
	}
	return state
}

// showState writes a state in order, to be compared and read.
func showState(state map[string]string) string {
	var b strings.Builder
	for _, object := range slices.Sorted(maps.Keys(state)) {
		fmt.Fprintf(&b, "%s %s; ", object, state[object])
	}
	return b.String()
}
