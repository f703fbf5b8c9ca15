package confine

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/muster-cloud/muster/internal/protocol/grant"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// View is the state that is judged, without a scope.
type View = state.View

// Key has the rules for a DEPLOYER.
type Key base.DeployerKey

// NewDeployer returns the rules for a key.
func NewDeployer(k base.DeployerKey) base.Deployer { return Key(k) }

// CheckCaller applies a check to the present state if the caller is a DEPLOYER.
func CheckCaller(ctx context.Context, c *base.Core, check func(Key, View) error) error {
	k, err := c.DeployerKeyOf(ctx)
	if k == nil {
		return err
	}
	return check(Key(*k), c.View())
}

// CheckCallerInput returns FORBIDDEN if the caller is a DEPLOYER and an input reaches beyond its project.
func CheckCallerInput(ctx context.Context, c *base.Core, in *model.DeployAppInput) error {
	return CheckCaller(ctx, c, func(k Key, v View) error { return k.CheckInput(v, in) })
}

// review collects what one request lacks.
type review struct {
	Key
	scope   state.Scope
	before  View
	held    func() []grant.Grant // by its project
	missing []grant.Grant
	users   []string // that need what is missing
	refusal error    // for what no grant permits
}

func (k Key) newReview(before View) *review {
	r := &review{Key: k, scope: state.ProjectScope(k.Scope).WithCopiesIn(before), before: before}
	r.held = sync.OnceValue(func() []grant.Grant { return k.Holdings(before) })
	return r
}

func (r *review) refuse(format string, args ...any) {
	if r.refusal == nil {
		r.refusal = r.BeyondProject(format, args...)
	}
}

// require notes the uses that are not permitted.
func (r *review) require(user string, uses ...grant.Grant) {
	for _, use := range uses {
		if !r.permits(use) {
			r.addMissing(user, use)
		}
	}
}

func (r *review) addMissing(user string, use grant.Grant) {
	if slices.Contains(r.missing, use) {
		return
	}
	r.missing = append(r.missing, use)
	if !slices.Contains(r.users, user) {
		r.users = append(r.users, user)
	}
}

func (r *review) permits(use grant.Grant) bool {
	switch {
	case use.Kind == grant.Volume:
		return r.scope.SeesVolume(r.before, use.Value)
	case use.Kind == grant.Host && r.isContested(use.Value):
		return r.hasGrant(func(g grant.Grant) bool { return g == use })
	}
	return r.hasGrant(func(g grant.Grant) bool { return g.Covers(use) })
}

// hasGrant asks the key first, because the holdings of a project grow with its instances.
func (r *review) hasGrant(fits func(grant.Grant) bool) bool {
	isOfKey := slices.ContainsFunc(r.Scope.Grants, func(text string) bool { return fits(grant.Of(text)) })
	return isOfKey || slices.ContainsFunc(r.held(), fits)
}

// result returns FORBIDDEN with the command that permits the request, or nil.
func (r *review) result() error {
	if r.refusal != nil || len(r.missing) == 0 {
		return r.refusal
	}
	var words []string
	for _, g := range r.missing {
		word := g.String()
		if strings.ContainsFunc(word, needsQuotes) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		words = append(words, word)
	}
	id := r.Principal.Key
	if k := r.before.Key(id); k != nil {
		id = cmp.Or(k.Parent, id)
	}
	return model.Errorf(model.Forbidden, "the key %s is for the project %s, and lacks a grant for %s: an ADMIN can run "+
		"muster key grant %s %s", r.Name, r.Scope.Project, strings.Join(r.users, " and "), id, strings.Join(words, " "))
}

func needsQuotes(c rune) bool {
	return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("=./:@_-", c)
}

// Holdings returns the shared names that the key's project has. Privileges are never among them.
func (k Key) Holdings(v View) (all []grant.Grant) {
	own := v
	own.Scope = state.ProjectScope(k.Scope)
	for a := range appstate.Apps(own) {
		for _, number := range []int{a.TargetRelease, a.CurrentRelease} {
			if release := appstate.Release(v, a.ID, number); release != nil {
				all = append(all, k.sharedNames(ofRelease(a, release))...)
			}
		}
	}
	for _, j := range appstate.Jobs.From(own, "") {
		all = append(all, k.sharedNames(k.ofJob(v, j))...)
	}
	for _, w := range k.plainWorkloads(v) {
		all = append(all, k.sharedNames(w)...)
	}
	for _, h := range hosts.From(own, "") {
		all = append(all, k.hostUses(h.Name+h.Path, h.ForwardAuth)...)
	}
	// A mount does not make the volume of another project its own.
	return slices.DeleteFunc(all, func(g grant.Grant) bool { return g.Kind == grant.Volume })
}
