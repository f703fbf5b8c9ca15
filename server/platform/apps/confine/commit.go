package confine

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// Verify returns FORBIDDEN unless the key may make all these changes. It is a state.Verifier.
func (k Key) Verify(before, after View, changes []*model.Change) error {
	r := k.newReview(before)
	r.scope = r.scope.WithCopiesIn(after)
	for _, c := range changes {
		switch {
		case c.Image != nil && !c.Deleted:
			r.checkImage(after, c.Image)
		case r.isBookkeeping(after, c):
		case !r.scope.SeesChange(before, c) && (isOfVolume(c) || !r.scope.SeesChange(after, c)):
			r.refuse("do this, because it would change something outside of it: ask an OPERATOR")
		default:
			r.checkChange(after, c)
		}
	}
	return r.result()
}

// isOfVolume reports whether a change could make a volume the project's own. Only the earlier state judges it.
func isOfVolume(c *model.Change) bool { return c.VolumeRecord != nil || c.VolumeJob != nil }

// isBookkeeping reports whether a change belongs to no project, and only accompanies others.
func (r *review) isBookkeeping(after View, c *model.Change) bool {
	switch {
	case c.Key != nil: // signing in and out
		return c.Key.Parent != "" && c.Key.Role == model.Deployer && c.Key.Scope.Project == r.Scope.Project
	case c.Node != nil: // the removal of a volume
		former := r.before.NodeByUID(c.Node.UID)
		return former != nil && !c.Deleted &&
			reflect.DeepEqual(r.withoutOwnVolumes(*former), r.withoutOwnVolumes(*c.Node))
	case c.Release != nil:
		return c.Deleted && appstate.App(after, c.Release.AppID) == nil
	case c.Kind == model.KindSetting: // the restrictions of removed hosts, and the changes that wait for an update
		list, project, _ := strings.Cut(c.ObjectID, "/")
		lists := []string{"setting:former-hosts", "setting:updates", "setting:pending-jobs", "setting:deferred-hosts"}
		return slices.Contains(lists, list) && r.scope.SeesProject(project)
	case c.Kind == model.KindHost && c.Deleted: // the project gets the host of a removed app, which the next change checks
		former := hosts.Changed(c)
		next := hosts.Get(after, former.Name+former.Path)
		return next != nil && r.scope.SeesPath(next.AppName)
	case c.Kind == model.KindMaintenance:
		return r.followsOwnService(after, c)
	case c.Kind == model.KindAlertSilence:
		return c.Deleted && !r.Now.Before(state.Kind[model.AlertSilence](c.Kind).Changed(c).Until)
	}
	return c.Kind == model.KindAddress || c.Kind == model.KindSecretValue
}

// withoutOwnVolumes returns all of a node that the removal of the project's volumes must leave as it is.
func (r *review) withoutOwnVolumes(n model.Node) *model.Node {
	n.Revision, n.DesiredRevision, n.LastSeen = 0, 0, time.Time{}
	isForeign := func(name string) bool { return !r.scope.SeesVolume(r.before, name) }
	n.RemovingVolumes = slices.Collect(state.Where(slices.Values(n.RemovingVolumes), isForeign))
	n.VolumeIdentities = slices.Collect(state.Where(slices.Values(n.VolumeIdentities),
		func(o model.VolumeIdentity) bool { return isForeign(o.Name) }))
	return n.Clone()
}

// checkChange judges a change within the project. Stopping and removing need no grant.
func (r *review) checkChange(after View, c *model.Change) {
	switch {
	case c.Kind == model.KindProject:
		r.checkProject(after, state.Projects.Changed(c).Name)
	case c.Image != nil:
		r.refuse("remove images: ask an OPERATOR")
	case c.Deleted:
	case c.App != nil:
		r.checkApp(after, c.App)
	case c.Release != nil &&
		!c.Release.SameReplicas(cmp.Or(appstate.ReleaseByID(r.before, c.Release.ID), &model.Release{})):
		r.checkWorkload(after, ofRelease(appstate.App(after, c.Release.AppID), c.Release))
	case c.Instance != nil:
		r.checkInstance(after, c.Instance)
	case c.Service != nil:
		r.checkService(after, c.Service)
	case c.VolumeJob != nil && c.PreviousRevision == 0:
		r.checkVolumeJob(after, c.VolumeJob)
	case c.Kind == model.KindJob:
		r.checkWorkload(after, r.ofJob(after, appstate.Jobs.Changed(c)))
	case c.Kind == model.KindHost:
		h := hosts.Changed(c)
		r.require(h.AppName, r.hostUses(h.Name+h.Path, h.ForwardAuth)...)
	case c.Kind == model.KindSecret:
		_, key, _ := strings.Cut(c.ObjectID, ":")
		r.checkUsers(after, state.SecretName, key)
	}
}

func (r *review) checkApp(after View, a *model.App) {
	former := appstate.App(r.before, a.ID)
	if former == nil {
		r.checkProject(after, a.Project)
	}
	if a.Desired != model.WantRunning {
		return
	}
	r.checkWorkload(after, ofApp(after, a))
	current := appstate.Release(after, a.ID, a.CurrentRelease)
	if current != nil && former != nil && !reflect.DeepEqual(former.Backup, a.Backup) { // its hooks run there
		r.checkWorkload(after, ofRelease(a, current))
	}
}

// checkProject refuses whatever lets others in, or an isolated project out. The key can create only a closed project.
func (r *review) checkProject(after View, changed string) {
	if appstate.CopyNamed(after, changed) != nil { // VerifyCopies keeps it isolated
		return
	}
	name := r.Scope.Project
	was := state.Projects.Get(r.before, name)
	if was == nil {
		was = &model.Project{Closed: !r.hasApps(r.before) && !state.HasPlainObjects(r.before, name)}
	}
	is := cmp.Or(state.Projects.Get(after, name), &model.Project{})
	if was.Closed && !is.Closed {
		r.refuse("deploy it open to other projects: run muster project close %s first", name)
	}
	if was.Isolated != is.Isolated || !slices.Equal(was.Allowed, is.Allowed) {
		r.refuse("change who connects to it: ask an OPERATOR")
	}
}

func (r *review) hasApps(v View) bool {
	v.Scope = state.ProjectScope(r.Scope)
	for range appstate.Apps(v) {
		return true
	}
	return false
}

func (r *review) checkVolumeJob(after View, j *model.VolumeJob) {
	for _, o := range j.Volumes {
		isOwn := func(b model.VolumeBackup) bool { return !b.Foreign && strings.HasPrefix(b.ID, o.Backup) }
		record := cmp.Or(r.before.VolumeRecord(o.Name), &model.VolumeRecord{})
		reads := j.Kind == model.RestoreJob || j.Kind == model.VerifyJob
		if reads && !slices.ContainsFunc(record.Backups, isOwn) { // the server would search the lines of other clusters
			r.refuse("read a backup of %s that this cluster has not made: see muster volume list-backups %s",
				o.Name, o.Name)
		}
		if o.As != "" {
			r.checkUsers(after, state.Volume, o.As)
		}
	}
}
