package stack

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/describe"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/compose"
	"github.com/muster-cloud/muster/internal/net/routing"
	"github.com/muster-cloud/muster/model"
)

// printPlan prints a summary, the services in their order, and their data.
func (u *up) printPlan(w io.Writer, plan *model.ProjectPlan) {
	if u.isBrief() && len(u.result.Questions) == 0 {
		u.printDestination(w)
	} else {
		u.printOrigin(w)
	}
	printLine(w, "%s", summarize(u.result.Project, plan))
	if u.isBrief() {
		printRows(w, u.serviceRows(plan))
	} else {
		printSection(w, "services", u.serviceRows(plan))
	}
	needsHint := func(a model.PlannedApp) bool { return u.stopsByDefault(a) && !u.isOldNews(stopHintID(a.Name)) }
	if slices.ContainsFunc(plan.Apps, needsHint) {
		printLine(w, "  deploy.update_config.order: start-first avoids the stop; it is safe if two replicas can run at "+
			"once, never for a database")
	}
	if len(plan.BacksUp) > 0 && u.isBrief() {
		printLine(w, "  backed up first: %s", strings.Join(plan.BacksUp, ", "))
	}
	printSection(w, "jobs", jobRows(plan))
	isOld := func(r row) bool { return u.isOldNews(noteID(r.name, r.text)) }
	printSection(w, "variables", slices.DeleteFunc(variableRows(u.result.Variables), isOld))
	if plan.Changed {
		printSection(w, "volumes", append(u.volumeRows(plan), leftVolumeRows(plan)...))
	}
	printSection(w, "bind mounts", u.bindRows(plan.Changed))
	if len(plan.BacksUp) > 0 && !u.isBrief() {
		use := "muster project rollback --with-data"
		if !u.isUpdate() {
			use = "muster volume restore; muster project show " + u.result.Project + " names the backups"
		}
		printSection(w, "backed up first, for "+use, []row{{" ", strings.Join(plan.BacksUp, ", "), ""}})
	}
	var rows []row
	for _, q := range u.questions(plan) {
		if u.flags.plan || u.isAnswered(q) {
			rows = append(rows, row{"!", cmp.Or(q.Risk, q.Code), q.Message})
		}
	}
	printSection(w, "with your confirmation", rows)
}

func (u *up) serviceRows(plan *model.ProjectPlan) (rows []row) {
	for _, a := range plan.Apps {
		s := u.project.Service(a.Name)
		unbuilt := u.flags.plan && s != nil && isBuilt(s)
		isListed := plan.Changed && !u.isBrief()
		if a.Action == model.ActionKeep && !isListed && !unbuilt {
			continue
		}
		mark, text := describeApp(a, s)
		if u.flags.AsCompose && a.Action == model.ActionOrphan {
			if isOn(u.project.Files.Variable("COMPOSE_IGNORE_ORPHANS")) {
				continue
			}
			text = describeOrphan(a, "--remove-orphans")
		}
		rows = append(rows, row{mark, a.Name, text})
		for _, detail := range append(describeChanges(a), describeNewHosts(a, s)...) {
			rows = append(rows, row{" ", "", "  " + detail})
		}
		if unbuilt {
			rows = append(rows, row{" ", "", "  its image would be built first"})
		}
	}
	return rows
}

func stopsFirst(plan *model.AppPlan) bool {
	return slices.ContainsFunc(plan.Placements, func(p model.Placement) bool { return p.Action == model.RestartReplica })
}

// stopsByDefault reports whether an update stops an app first, although its file does not ask for that, and it has no
// data that two replicas could destroy.
func (u *up) stopsByDefault(a model.PlannedApp) bool {
	s := u.project.Service(a.Name)
	if s == nil || a.Action != model.ActionUpdate || u.restarts { // a restart always stops first
		return false
	}
	return stopsFirst(a.Plan) && s.App.Surge == nil && !writesData(s, a.Plan)
}

// describeNewHosts names the port of each new domain. s may be nil.
func describeNewHosts(a model.PlannedApp, s *compose.Service) (lines []string) {
	if a.Plan == nil || s == nil {
		return nil
	}
	for _, h := range a.Plan.NewHosts {
		line := fmt.Sprintf("%s leads to port %d", h.Host, h.Port)
		if compose.IsForOtherProtocol(h.Port) {
			line += ", which is unusual for HTTP; choose another with --host " + s.Name + "=" + h.Host + ",port=PORT"
		}
		lines = append(lines, line)
	}
	return lines
}

func printLine(w io.Writer, format string, args ...any) {
	_, _ = fmt.Fprintln(w, strings.TrimRight(output.OneLine(fmt.Sprintf(format, args...)), " "))
}

// row is a line of a plan.
type row struct{ mark, name, text string }

func printSection(w io.Writer, title string, rows []row) {
	if len(rows) > 0 {
		_, _ = fmt.Fprintf(w, "\n%s\n", title)
	}
	printRows(w, rows)
}

func printRows(w io.Writer, rows []row) {
	width := 0
	for _, r := range rows {
		width = max(width, len(r.name))
	}
	for _, r := range rows {
		printLine(w, "  %s %-*s  %s", r.mark, width, r.name, r.text)
	}
}

func summarize(project string, plan *model.ProjectPlan) string {
	if !plan.Changed {
		return fmt.Sprintf("%s has no changes: it keeps version %d", project, plan.Version)
	}
	counts := map[model.AppAction]int{}
	for _, a := range plan.Apps {
		counts[a.Action]++
	}
	var parts []string
	for _, action := range []model.AppAction{
		model.ActionCreate, model.ActionUpdate, model.ActionRerun, model.ActionRemove, model.ActionKeep,
	} {
		if counts[action] > 0 {
			parts = append(parts, fmt.Sprintf("%d to %s", counts[action], strings.ToLower(string(action))))
		}
	}
	return fmt.Sprintf("%s, version %d: %s", project, plan.Version, strings.Join(parts, ", "))
}

func describeApp(a model.PlannedApp, s *compose.Service) (mark, text string) {
	switch {
	case a.Action == model.ActionRemove:
		return "-", cmp.Or(a.Reason, "is removed")
	case s == nil && a.Action == model.ActionOrphan:
		return "?", describeOrphan(a, "--prune")
	case s == nil || a.Action == model.ActionKeep || a.Plan == nil:
		return "=", cmp.Or(a.Reason, "unchanged")
	case a.Action == model.ActionCreate:
		return "+", describeNewApp(a.Plan, s)
	}
	parts := []string{"keeps its release"}
	if a.Plan.Release != 0 {
		parts[0] = fmt.Sprintf("release %d%s", a.Plan.Release, describeNodes(a.Plan))
	}
	if stopsFirst(a.Plan) {
		parts = append(parts, "stops first")
	}
	return "~", strings.TrimSuffix(strings.Join(parts, ", ")+": "+a.Reason, ": ")
}

// describeOrphan says how to remove a service that has left the file, and whether that service has failed.
func describeOrphan(a model.PlannedApp, flag string) string {
	if a.Reason != "" {
		return "is no longer in the file, and " + a.Reason + "; " + flag + " removes it"
	}
	return "is no longer in the file; " + flag + " removes it"
}

func describeNewApp(plan *model.AppPlan, s *compose.Service) string {
	parts := []string{s.Hide("image", *s.App.Image) + describeNodes(plan)}
	add := func(title string, words []string) {
		if len(words) > 0 {
			parts = append(parts, title+" "+output.JoinWords(words, "and"))
		}
	}
	if n := *s.App.Replicas; n != 1 {
		parts = append(parts, output.FormatCount(n, "replica"))
	}
	var ports, hosts, after []string
	for _, m := range s.App.Runtime.Ports {
		ports = append(ports, s.Hide("ports", m.String()))
	}
	for _, h := range plan.NewHosts { // the server adds the hosts that it remembers, and may replace those of the file
		hosts = append(hosts, h.Host)
	}
	for _, c := range plan.Changes { // NewHosts lacks the redirects
		name, _, _ := strings.Cut(c.To, " ")
		isPlanned := c.Field == "host" && !strings.HasPrefix(name, "(") // a hidden value is in brackets
		if isPlanned && !strings.Contains(c.To, routing.WithheldFor) && !slices.Contains(hosts, name) {
			hosts = append(hosts, name)
		}
	}
	for _, d := range s.DependsOn {
		after = append(after, d.App)
	}
	add("publishes", ports)
	add("serves", hosts)
	add("after", after)
	return strings.Join(parts, ", ")
}

func describeNodes(plan *model.AppPlan) string {
	var nodes []string
	for _, p := range plan.Placements {
		if p.Node != "" && p.Action != model.RemoveReplica && !slices.Contains(nodes, string(p.Node)) {
			nodes = append(nodes, string(p.Node))
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return " on " + output.JoinWords(nodes, "and")
}

// explainPinned rewords the server's term for a host that stays although the file lacks it.
func explainPinned(host string) string {
	if rest, isPinned := strings.CutSuffix(host, "pinned)"); isPinned {
		return rest + "stays until it is removed)"
	}
	return host
}

func describeChanges(a model.PlannedApp) (lines []string) {
	if a.Plan == nil {
		return nil
	}
	withoutText := map[string]string{
		"mountFiles":  "mounted files",
		"volumeFills": "files from bind mounts",
		"secrets":     "secrets",
		"volumes":     "volumes",
	}
	for _, c := range a.Plan.Changes {
		if c.Field == "host" {
			c.From, c.To = explainPinned(c.From), explainPinned(c.To)
		}
		switch {
		case a.Action == model.ActionCreate: // all is new
		case withoutText[c.Field] != "", c.To == "(another value)":
			lines = append(lines, "~ "+cmp.Or(withoutText[c.Field], c.Field))
		case describeUpdateOrder(c) != "":
			lines = append(lines, "~ "+describeUpdateOrder(c))
		case c.From == "":
			lines = append(lines, strings.TrimSuffix("+ "+c.Field+": "+c.To, ": (a value)"))
		case c.To == "":
			lines = append(lines, strings.TrimSuffix("- "+c.Field+": "+c.From, ": (a value)"))
		default:
			lines = append(lines, fmt.Sprintf("~ %s: %s -> %s", c.Field, c.From, c.To))
		}
	}
	for _, p := range a.Plan.Placements {
		if p.Action == model.WaitForRoom {
			return append(lines, "! "+p.Replica+" waits: "+p.Reason)
		}
	}
	return lines
}

// describeUpdateOrder explains the changes that deploy.update_config.order causes, or returns "".
func describeUpdateOrder(c model.FieldChange) string {
	switch c.Field + " " + c.From + " " + c.To {
	case "surge 0 1":
		return "a new replica now starts before the old one stops"
	case "surge 1 0":
		return "an old replica now stops before the new one starts"
	case "unavailable 1 0":
		return "a rollout now keeps the number of serving replicas"
	case "unavailable 0 1":
		return "an update may now take one replica down"
	}
	return ""
}

// volumeRows describes each volume with its mounts, except for the volumes of binds.
func (u *up) volumeRows(plan *model.ProjectPlan) (rows []row) {
	mounts, isNew := map[string][]string{}, map[string]bool{}
	for _, a := range plan.Apps {
		for _, v := range cmp.Or(a.Plan, &model.AppPlan{}).Volumes {
			at := a.Name + ":" + v.Path
			isBind := func(b model.Bind) bool { return b.Volume == v.Volume }
			switch {
			case v.Use == model.UseLeftBehind:
				rows = append(rows, row{"?", v.Volume, "keeps its data, but is no longer at " + at})
			case u.isPathInPlace(v.Volume):
			case u.isBrief() && v.Use != model.UseNew && !changesMounts(a.Plan):
			case v.Volume != "" && !slices.ContainsFunc(u.result.Binds, isBind):
				mounts[v.Volume] = append(mounts[v.Volume], at)
				isNew[v.Volume] = isNew[v.Volume] || v.Use == model.UseNew
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(mounts)) {
		at := output.JoinWords(mounts[name], "and")
		switch {
		case strings.HasPrefix(name, "/"):
			rows = append(rows, row{"=", name, "a bind mount of the node, at " + at})
		case isNew[name]:
			rows = append(rows, row{"+", name, "new, at " + at})
		default:
			rows = append(rows, row{"=", name, "at " + at})
		}
	}
	return rows
}

func changesMounts(plan *model.AppPlan) bool {
	isOfMounts := func(c model.FieldChange) bool { return c.Field == "volumes" }
	return plan.Creates || slices.ContainsFunc(plan.Changes, isOfMounts)
}

func leftVolumeRows(plan *model.ProjectPlan) (rows []row) {
	for _, v := range plan.Volumes {
		if v.Deleted {
			rows = append(rows, row{"-", v.Name, "is deleted with its data"})
		} else {
			rows = append(rows, row{"=", v.Name, strings.TrimSuffix("is kept: "+v.Reason, ": ")})
		}
	}
	return rows
}

// printWarnings prints each warning once in a run. It leaves the open questions to askConsent.
func (u *up) printWarnings(plan *model.ProjectPlan) {
	warnings := slices.DeleteFunc(warningsOf(plan), func(w model.Warning) bool {
		isAsked := isQuestion(w) && !u.flags.plan
		return isAsked || u.isAnswered(w) || slices.Contains(u.warned, w)
	})
	if !u.printsAll() {
		warnings = consent.WithoutRoutineWarnings(warnings)
	}
	u.warned = append(u.warned, warnings...)
	consent.PrintWarnings(u.CLI, warnings)
}

// jobRows describes the jobs that change, with their next times.
func jobRows(plan *model.ProjectPlan) (rows []row) {
	for _, j := range plan.Jobs {
		text := "runs only on request"
		if len(j.NextTimes) > 0 {
			text = "runs next on " + describe.JobTimes(j.NextTimes, j.TimeZone)
		}
		switch j.Action {
		case model.ActionCreate:
			rows = append(rows, row{"+", j.Name, text})
		case model.ActionUpdate:
			rows = append(rows, row{"~", j.Name, text})
		case model.ActionRemove:
			rows = append(rows, row{"-", j.Name, "is removed with its history"})
		}
	}
	return rows
}
