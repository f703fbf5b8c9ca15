package order_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/server/resources/order"
)

var seeds = flag.Int("order.seeds", 3000, "the number of random updates")

// visits has the addresses that visitors request.
var visits = []string{
	shop, admin, blog, blog + "/admin", store, store + "/admin", first, first + "/admin", signIn,
	"any.example.org", "any.example.org/admin",
}

// exposure is a page of a release that a stranger gets.
type exposure struct {
	service name
	release release
	path    string
}

// exposures returns what strangers get through routes and forwarded ports.
func exposures(routes order.Routes, services []name, releasesOf func(name) []release) map[exposure]bool {
	found := map[exposure]bool{}
	var enter func(n name, r release, path string)
	enter = func(n name, r release, path string) {
		if r.hasLogin {
			return
		}
		found[exposure{n, r, path}] = true
		for _, behind := range releasesOf(r.upstream) {
			enter(r.upstream, behind, path)
		}
	}
	for _, address := range visits {
		if r := routes.At(address); isPublic(r) {
			for _, served := range releasesOf(r.AppID) {
				enter(r.AppID, served, r.Path)
			}
		}
	}
	for _, n := range services {
		for _, r := range releasesOf(n) {
			if r.port != 0 {
				enter(n, r, "")
			}
		}
	}
	return found
}

func isPublic(r order.Route) bool {
	return r.Target() != "" && len(r.Users) == 0 && r.ForwardAuth == "" && !r.LimitsNetworks()
}

// judge knows what an update may and may not do.
type judge struct {
	public map[exposure]bool
	kept   [][]string // one address of each group has to answer
}

func newJudge(before, after *world, files []file) judge {
	j := judge{public: map[exposure]bool{}}
	for _, f := range files {
		maps.Copy(j.public, exposures(f.routes, sortedKeys(f.services), running(f).serving))
	}
	either := func(n name) (all []release) {
		if current := before.apps[n].current; current != nil {
			all = append(all, current.release)
		}
		return append(all, before.serving(n)...)
	}
	maps.Copy(j.public, exposures(before.routes, sortedKeys(before.apps), either)) // an earlier judge has seen these
	if len(after.pruned) == 0 {                                                    // the user has chosen to keep the orphans, with their domains
		maps.Copy(j.public, exposures(after.wanted, sortedKeys(after.apps), func(n name) []release {
			if s, isInFile := after.file.services[n]; isInFile {
				return []release{s.release}
			}
			return either(n)
		}))
	}

	// muster cannot see a login that passes between a proxy and its backend, while their port or domain stays public.
	unseen := order.Routes{}
	for address, wanted := range after.file.routes {
		wasPublic := func(old order.Route) bool { return isPublic(old) && old.AppID == wanted.AppID }
		hasBackend := after.file.services[wanted.AppID].upstream != ""
		if hasBackend && slices.ContainsFunc(slices.Collect(maps.Values(before.routes)), wasPublic) {
			unseen[address] = wanted
		}
	}
	maps.Copy(j.public, exposures(unseen, sortedKeys(after.apps), func(n name) []release {
		return slices.Concat(either(n), running(after.file).serving(n))
	}))

	if !promisesSites(before, after) {
		return j
	}
	var added []string
	for _, address := range visits {
		if before.routes.At(address).Target() == "" && after.wanted[address].Target() != "" {
			added = append(added, address)
		}
	}
	for _, address := range visits {
		wanted, old := after.wanted.At(address), before.routes.At(address)
		switch {
		case !before.answers(address):
		case wanted.Exists() && len(wanted.Withheld) == 0:
			j.kept = append(j.kept, []string{address})
		case len(added) > 0 && !wanted.Exists() && old.Target() != "" && address != signIn:
			j.kept = append(j.kept, append([]string{address}, added...))
		}
	}
	return j
}

// promisesSites reports whether the sites that answer before an update have to answer throughout.
func promisesSites(before, after *world) bool {
	for n, a := range before.apps {
		if isPausing := (a.phase == started || a.phase == mixed) && before.stopsFirst(n); isPausing || a.trouble == broken {
			return false
		}
	}
	for n := range after.yields {
		if before.apps[n].trouble == yielded {
			return false
		}
	}
	hasDomainsOfOrphans := len(after.wanted) > len(after.file.routes)
	return after.conflict == nil && !hasDomainsOfOrphans
}

// fault returns the first invariant that does not hold, or "".
func (j judge) fault(w *world) string {
	for e := range exposures(w.routes, sortedKeys(w.apps), w.serving) {
		if !j.public[e] {
			return fmt.Sprintf("a stranger reaches the private release %+v", e)
		}
	}
	for _, group := range j.kept {
		if !slices.ContainsFunc(group, w.answers) {
			return "visitors lose " + group[0]
		}
	}
	for address, wanted := range w.file.routes {
		now := w.routes.At(address)
		hasRevokedPassword := len(wanted.Users) > 0 && !maps.Equal(now.Passwords, wanted.Passwords)
		hasRevokedNetwork := wanted.LimitsNetworks() && !slices.Equal(now.AllowFrom, wanted.AllowFrom)
		if now.Target() != "" && (hasRevokedPassword || hasRevokedNetwork) {
			return "a revoked password or network still works at " + address
		}
	}
	for n := range w.apps {
		for other := range w.apps {
			if n != other && w.holder(n).clashesWith(w.holder(other)) {
				return fmt.Sprint(n, " and ", other, " have the same volume or port")
			}
		}
	}
	return ""
}

// holder returns the release with which a service holds a volume or a port.
func (w *world) holder(n name) release {
	switch a := w.apps[n]; {
	case a.trouble == stopped || a.trouble == yielded:
	case a.phase == started || a.phase == mixed:
		return w.file.services[n].release
	case a.current != nil:
		return a.current.release
	}
	return release{}
}

func (w *world) hasBrokenService() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(w.apps)), func(a app) bool { return a.trouble == broken })
}

// isInForce reports whether the project is exactly as its file says.
func (w *world) isInForce() bool {
	for n, a := range w.apps {
		if a.phase != "" || slices.Contains(w.pruned, n) {
			return false
		}
	}
	for address, wanted := range w.file.routes {
		now := w.routes[address]
		hasRestrictions := maps.Equal(now.Passwords, wanted.Passwords) && slices.Equal(now.AllowFrom, wanted.AllowFrom) &&
			now.ForwardAuth == wanted.ForwardAuth && slices.Equal(now.Withheld, wanted.Withheld)
		if !now.HasSettingsOf(wanted) || !hasRestrictions {
			return false
		}
	}
	for address, r := range w.routes {
		if _, isInFile := w.file.services[r.AppID]; isInFile && !w.file.routes[address].Exists() {
			return false
		}
	}
	return len(w.plan.Changes) == 0
}

// play sends a file, and takes random steps until none is left or the update is interrupted. It checks the invariants
// after each step. It returns nil if muster refuses the file.
func play(t *testing.T, dice *rand.Rand, before *world, title string, files []file, prunes bool) *world {
	t.Helper()
	w := before.request(title, files[len(files)-1], prunes)
	if w == nil {
		return nil
	}
	fail := func(fault string) {
		t.Helper()
		t.Errorf("%s, after: %s", fault, strings.Join(w.history, ", "))
	}
	j, mayFail, hasFailed := newJudge(before, w, files), dice.IntN(3) > 0, false
	for {
		if fault := j.fault(w); fault != "" {
			fail(fault)
			return nil
		}
		steps := slices.DeleteFunc(w.possibleSteps(), func(s step) bool { return s.isFailure && (!mayFail || dice.IntN(2) > 0) })
		if len(steps) == 0 {
			break
		}
		if mayFail && dice.IntN(20) == 0 {
			w.history = append(w.history, "it is interrupted")
			return w
		}
		s := steps[dice.IntN(len(steps))]
		hasFailed = hasFailed || s.isFailure
		w.take(s)
	}
	if !hasFailed && !w.hasBrokenService() && !w.isInForce() {
		fail("a good update does not end with its file in force")
	}
	return w
}

// rolledBack returns the old file with the restrictions that its addresses have now, as a rollback sends it.
func rolledBack(old file, present order.Routes) file {
	f := old.clone()
	for address, r := range f.routes {
		now := present.At(address)
		if len(now.Users) > 0 {
			r.Users, r.Passwords = now.Users, now.Passwords
		}
		if now.LimitsNetworks() {
			r.AllowFrom = now.AllowFrom
		}
		f.routes[address] = r
	}
	return f
}

// randomUpdate returns a base file, and that file after up to four edits.
func randomUpdate(dice *rand.Rand) (title string, old, next file) {
	allBases, allEdits := bases(), edits()
	baseNames, editNames := sortedKeys(allBases), sortedKeys(allEdits)
	base := baseNames[dice.IntN(len(baseNames))]
	title, next = base+":", allBases[base]
	for count := 1 + dice.IntN(4); count > 0; {
		edit, d := editNames[dice.IntN(len(editNames))], &draft{file: next.clone()}
		allEdits[edit](d)
		if d.makesSense() {
			title, next = title+" "+edit+";", d.file
			count--
		}
	}
	return title, allBases[base], next
}

// Each seed edits a file, and lets the rollouts start, serve, complete and fail in a random order. From that state, it
// plays a way out. At no moment may a stranger reach a release that no file made public, or a visitor lose a site.
func TestOrder_KeepsItsInvariantsInRandomUpdates(t *testing.T) {
	t.Parallel()
	conflicts := 0
	for seed := range *seeds {
		dice := rand.New(rand.NewPCG(uint64(seed), 0))
		title, old, next := randomUpdate(dice)
		w, prunes := running(old), dice.IntN(4) > 0
		for _, n := range sortedKeys(w.apps) {
			if state := []trouble{stopped, broken, "", "", "", "", "", ""}[seed%8]; state == stopped || dice.IntN(2) == 0 {
				w.apps[n] = app{current: w.apps[n].current, trouble: state}
			}
		}

		w = play(t, dice, w, fmt.Sprintf("seed %d, %s prune %t", seed, title, prunes), []file{old, next}, prunes)
		if w == nil {
			continue
		}
		if w.conflict != nil {
			conflicts++
		}
		switch dice.IntN(3) {
		case 0:
			play(t, dice, w, "THEN the corrected file", []file{old, next}, prunes)
		case 1:
			play(t, dice, w, "THEN the reverted file", []file{next, old}, false)
		case 2:
			play(t, dice, w, "THEN a rollback", []file{next, old, rolledBack(old, w.routes)}, true)
		}
	}
	if conflicts == 0 || conflicts > *seeds/10 { // a conflict excuses the loss of a site, so it has to be rare
		t.Errorf("%d of %d updates have a conflict", conflicts, *seeds)
	}
}

func update(t *testing.T, base string, names ...string) *world {
	t.Helper()
	old := bases()[base]
	d := &draft{file: old.clone()}
	for _, edit := range names {
		edits()[edit](d)
	}
	if !d.makesSense() {
		t.Fatalf("%s with %q makes no sense", base, names)
	}
	return running(old).request(base, d.file, true)
}

// If no order of steps avoids downtime, the result gives the kind of conflict and the domains that must be closed.
func TestOrder_ReportsWhenNoOrderKeepsTheSiteUp(t *testing.T) {
	t.Parallel()
	for title, c := range map[string]struct {
		base       string
		edits      []string
		want       order.ConflictKind
		wantClosed []string
	}{
		"changed services swap domains": {"two sites", []string{"new .env", "swap the domains"}, order.Circle, []string{blog, shop}},
		"a domain and a volume pass on": {"sqlite", []string{"move the domain"}, order.Circle, []string{shop}},
		"a new name has a new password": {
			"app", []string{"rename the domain", "password on the new name"}, order.Renaming, []string{shop},
		},
		"a database is renamed": {"database", []string{"rename db"}, order.StillNeeded, nil},
	} {
		t.Run(title, func(t *testing.T) {
			got := update(t, c.base, c.edits...).conflict

			if got == nil || got.Kind != c.want || !slices.Equal(got.Closed, c.wantClosed) {
				t.Errorf("the conflict is %+v, want the kind %d, closing %q", got, c.want, c.wantClosed)
			}
		})
	}
}

// If no address moves and no volume passes on, an update is as fast as under Docker Compose.
func TestOrder_HoldsNothingWithoutNeed(t *testing.T) {
	t.Parallel()
	for _, edit := range []string{"new option", "new password", "lift the password", "first domain", "remove db", "protect a path"} {
		w := update(t, "cache", "new .env", edit)

		if len(w.plan.Waits) > 0 || w.conflict != nil {
			t.Errorf("%s: the waits are %+v, and the conflict is %+v; want none", edit, w.plan.Waits, w.conflict)
		}
	}
}

// A copy of the wider route would strip /app/admin instead of /app, so it must never serve.
func TestOrder_ANewPathBelowAStrippedOneIsNeverCopied(t *testing.T) {
	t.Parallel()
	before := routes(shop + "/app web")
	wider := before[shop+"/app"]
	wider.StripPath = true
	before[shop+"/app"] = wider
	for restriction, wantClosed := range map[string]bool{"": false, "password": true} {
		wanted := routes(shop + "/app/admin next " + restriction)
		maps.Copy(wanted, before)
		services := map[name]order.Service{"web": {Runs: true}, "next": {Changes: true}}

		result := order.New(order.Request{Services: services, Before: before, Wanted: wanted})
		_, stored := result.Plan.Advance(result.Routes, func(name) order.Status { return order.Status{} })

		if got := stored[shop+"/app/admin"]; got.Exists() != wantClosed || got.IsClosed() != wantClosed {
			t.Errorf("with %q, the path is stored as %+v", restriction, got)
		}
	}
}
