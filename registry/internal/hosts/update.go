package hosts

import (
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Update is a mutation that may change hosts together with releases. Between BeginUpdate and Finish, its steps see the
// hosts as they are wanted, so that they can review and record these. Only what visitors get is committed.
type Update struct {
	project  string
	keys     []string            // of the hosts that may change, sorted
	before   Routes              // also with the withheld hosts that have no route
	forms    map[string]hostForm // of before, by key
	warnings []model.Warning

	isRollback bool
}

// BeginUpdate remembers what visitors get, before prepared inputs are applied and the pruned apps are removed. It forgets
// the earlier deferred changes about which the inputs decide again.
func BeginUpdate(v View, w *Writes, project string, inputs []*model.DeployAppInput, pruned []*model.App) (*Update, error) {
	return (&Update{project: project}).begin(v, w, inputs, pruned)
}

// BeginRollback is BeginUpdate for a rollback or an undo. It discards what waits, except for the shields of hosts that the
// inputs lack. A rollback lifts nothing, and its moves wait only if they need a shield.
func BeginRollback(v View, w *Writes, project string, inputs []*model.DeployAppInput, pruned []*model.App) (*Update, error) {
	return (&Update{project: project, isRollback: true}).begin(v, w, inputs, pruned)
}

func (u *Update) begin(v View, w *Writes, inputs []*model.DeployAppInput, pruned []*model.App) (*Update, error) {
	u.before, u.forms = Routes{}, map[string]hostForm{}
	isNamed, isReplaced := map[string]bool{}, map[model.AppID]bool{}
	for _, in := range inputs {
		for _, key := range append(KeysOf(in.Hosts), in.RemoveHosts...) {
			isNamed[key] = true
		}
		if a := v.AppAt(model.AppPath(u.project, in.Name)); a != nil {
			u.keys = append(u.keys, keysOfOwner(v, a.ID)...)
			isReplaced[a.ID] = in.Replace
		}
	}
	for _, a := range pruned {
		u.keys = append(u.keys, keysOfOwner(v, a.ID)...)
	}
	u.keys = core.Sorted(slices.AppendSeq(u.keys, maps.Keys(isNamed)))
	for h := range storedNamed(v, namesWithWildcards(u.keys)) {
		if isLive(v, h) {
			u.before.put(h)
			u.forms[keyOf(h)] = formOf(v, h)
		}
	}
	storedHosts.BeginDraft(w)
	return u, discardDeferred(v, w, u.project, func(d deferred) bool {
		isFromFile := d.Wanted == nil || !d.Wanted.Pinned
		isDroppedByFile := isReplaced[d.To] && isFromFile
		isDroppedByRollback := u.isRollback && !d.isShielded()
		return isNamed[d.Key] || isDroppedByFile || isDroppedByRollback
	})
}

// ForceMoves applies the earlier moves whose old app has got another release in this update. It is a state.Mutation that
// follows the deployments.
func (u *Update) ForceMoves(v View, w *Writes) error {
	advanced, err := advanceDeferred(v, w, u.project)
	for _, d := range advanced {
		if d.moves() {
			u.warnings = append(u.warnings, d.warnOfForcedMove(v))
		}
	}
	return err
}

// Finish commits the hosts of the update. A host that moves to one of the updated apps, or that loses a restriction
// while any of them is unfinished, is stored in an interim form, and AdvanceDeferred completes its change. Finish returns
// a warning for each such host.
func (u *Update) Finish(v View, w *Writes, updated []*model.App) []model.Warning {
	c := u.compare(v, updated)
	var keys []string
	var changes []deferred
	interim := map[string]hostForm{}
	for _, key := range u.keys {
		if d, form, waits := c.split(v, key); waits {
			keys, changes, interim[key] = append(keys, key), append(changes, d), form
			u.warnings = append(u.warnings, d.warning(v))
		}
	}
	storedHosts.EndDraft(w, keys)
	if len(changes) == 0 {
		return u.warnings
	}
	w.Require(func(v View, w *Writes) error {
		for _, key := range keys {
			if err := interim[key].store(v, w, key); err != nil {
				return err
			}
		}
		earlier := slices.DeleteFunc(loadDeferred(v, u.project), func(d deferred) bool { return slices.Contains(keys, d.Key) })
		return storeDeferred(v, w, u.project, append(earlier, changes...))
	})
	return u.warnings
}

// comparison has the hosts before and after an update.
type comparison struct {
	*Update
	version int // of the project; 0 for none
	after   Routes
	updated []*model.App
	awaits  map[model.AppID]int // the rollouts for which a lifting waits
	guards  map[string][]string // by key, the former hosts whose restricted pages it newly leads to
}

func (u *Update) compare(v View, updated []*model.App) comparison {
	c := comparison{Update: u, after: RoutesOf(v, u.keys), updated: updated, awaits: map[model.AppID]int{}}
	applied := core.ValueOrZero(core.ValueOrZero(state.Projects.Get(v, strings.ToLower(u.project))).Applied)
	c.version = applied.Version
	hasRun := func(a *model.App) bool { return a.CurrentRelease > 0 }
	isFirstRollout := applied.FormerVersion == 0 && !slices.ContainsFunc(updated, hasRun)
	for _, a := range updated {
		if !isFirstRollout && !u.isRollback && wantsReplicas(a) && unfinishedRelease(v, a) > 0 {
			c.awaits[a.ID] = awaitedRelease(v, a)
		}
	}
	// A new address may have one kind of restriction and lack the other, which openedAddresses would accept.
	unrestricted := Routes{}
	for _, site := range c.after {
		for _, h := range site {
			h = new(*h)
			copyRestrictions(h, &model.Host{Withheld: h.Withheld})
			unrestricted.put(h)
		}
	}
	c.guards = map[string][]string{}
	if len(c.awaits) > 0 {
		for _, o := range openedAddresses(v, u.before, unrestricted, nil) {
			c.guards[keyOf(o.after)] = append(c.guards[keyOf(o.after)], keyOf(o.before))
		}
	}
	return c
}

// awaitedRelease returns the release for which a change waits. It is 0 for an app that has never run, because each of
// its deployments starts from the last one, and not from earlier code.
func awaitedRelease(v View, a *model.App) int {
	if a.CurrentRelease == 0 {
		return 0
	}
	return unfinishedRelease(v, a)
}

// split returns the part of a host's change that waits, and the form in which the host is stored until then.
func (c comparison) split(v View, key string) (d deferred, interim hostForm, waits bool) {
	old, now, wanted := c.before.find(key), c.after.find(key), c.after.exactly(key)
	isUnknown := c.before.exactly(key) == nil && wanted == nil
	if isUnknown || now == nil || !passesRequests(now) || c.leadsToLoginService(v, now) {
		return d, interim, false
	}
	to := v.App(now.AppID)
	if to == nil || !isOfProject(now, c.project) {
		return d, interim, false
	}
	open := formOf(v, now).at(key)
	if wanted == nil {
		open.Host.Pinned = c.before.exactly(key).Pinned
	}
	d = deferred{Key: key, Wanted: wanted, From: to.ID, To: to.ID, ToRelease: awaitedRelease(v, to)}
	replacesLogin := authenticates(now) && (old == nil || !authenticates(old)) // that of the proxy, by one of the ingress
	d.Version, d.Shields = c.version, !replacesLogin && c.needsShield(v, key, old, to)
	if c.keepsOldRelease(v, key, old, to) {
		d.Shields, d.ToRelease = true, overtakenRelease
	}
	if c.isRollback && !d.Shields {
		return d, interim, false
	}

	both := open
	if old != nil && isOfProject(old, c.project) {
		both = open.withRestrictionsOf(c.forms[keyOf(old)])
	}
	moved := both
	for _, guard := range c.guards[key] {
		moved = moved.withRestrictionsOf(c.forms[guard])
	}
	if lifts := liftsBetween(moved.Host, open.Host); lifts != nil && len(c.awaits) > 0 {
		d.Lifts, d.Awaits, interim = lifts, c.awaits, moved
	} else {
		moved = open
	}
	if form, ok := c.stayWithOldApp(v, old, to, both); ok {
		d.From, d.FromRelease, interim = old.AppID, v.App(old.AppID).CurrentRelease, form
	} else if d.Shields {
		interim = moved.shielded()
	}
	d.secrets = deferredSecrets{Wanted: open.Secrets, Moved: moved, Stored: interim.restrictions()}
	return d, interim, d.moves() || d.Shields || d.Lifts != nil
}

// stayWithOldApp returns the form that keeps the visitors of a host with the app that they had, if its move has to wait.
// both is the wanted host with the old restrictions too. The form is zero if a wider host does that job.
func (c comparison) stayWithOldApp(v View, old *model.Host, to *model.App, both hostForm) (_ hostForm, waits bool) {
	if old == nil || old.AppID == to.ID || old.Name != both.Host.Name || !isOfProject(old, c.project) {
		return hostForm{}, false
	}
	from := v.App(old.AppID)
	works := from != nil && passesRequests(old) && wantsReplicas(from) && from.ReadyReplicas > 0
	if !works || !keepsRelease(v, from, from.CurrentRelease) || !c.isUnproven(v, to) {
		return hostForm{}, false
	}
	if old.Path == both.Host.Path {
		return both.leadingAs(old), true
	}
	if parent := c.after.parentOf(both.Host); parent != nil && parent.AppID == old.AppID && keyOf(parent) == keyOf(old) {
		if formOf(v, parent).withRestrictionsOf(c.forms[keyOf(old)]).restrictions() == both.restrictions() {
			return hostForm{}, true
		}
	}
	wouldStripMore := old.StripPath && old.Path != ""
	return both.leadingAs(old), !wouldStripMore
}

func (c comparison) updates(a *model.App) bool {
	return slices.ContainsFunc(c.updated, func(other *model.App) bool { return other.ID == a.ID })
}

// isUnproven reports whether an updated app has yet to show that it works.
func (c comparison) isUnproven(v View, a *model.App) bool {
	if !c.updates(a) || !wantsReplicas(a) {
		return false
	}
	return unfinishedRelease(v, a) > 0 || !hasPassedChecks(a)
}

// leadsToLoginService reports whether a path leads to the app that admits the visitors of another app at its domain.
// That forward authentication applies at once, and nobody could log in without the path.
func (c comparison) leadsToLoginService(v View, path *model.Host) bool {
	for _, h := range c.after[path.Name] {
		if path.Path == "" || h.ForwardAuth == "" || h.AppID == path.AppID {
			continue
		}
		if auth, _ := authApp(v, h); auth != nil && auth.ID == path.AppID {
			return true
		}
	}
	return false
}

func (r Routes) exactly(key string) *model.Host {
	name, _, _ := strings.Cut(key, "/")
	return r[name][key[len(name):]]
}

func passesRequests(h *model.Host) bool { return h.RedirectTo == "" && len(h.Withheld) == 0 }
