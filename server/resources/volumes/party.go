package volumes

import (
	"cmp"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// party is an app, a job without an app, or a plain instance. It stands for all that it starts: replicas of old and new
// releases, migrations, runs and one-offs. A stopped party counts too, so that its start has nothing to ask. The zero
// value mounts nothing.
type party struct {
	name    string // as in state.User.Name
	project string // empty for an instance
	node    model.NodeUID
	mounts  []partyMount

	app      *model.App      // nil unless it is one
	instance *model.Instance // nil unless it is one
	isJob    bool            // also a one-off instance
	// isLost reports that the node of an instance has left the cluster. The instance is in nobody's way, but it keeps its
	// mounts, so that its recovery has nothing to ask.
	isLost bool
}

// partyMount is a mount, with the number of the party's programs that write to it at the same time.
type partyMount struct {
	model.VolumeMount
	writers int
}

func desiredRelease(v View, a *model.App) *model.Release {
	return appstate.Release(v, a.ID, cmp.Or(a.TargetRelease, a.LatestRelease))
}

// changedParty returns the party that a change is about, as a view has it. Without one, the name is empty.
func changedParty(v View, c *model.Change) party {
	var a *model.App
	switch {
	case c.App != nil:
		a = appstate.App(v, c.App.ID)
	case c.Release != nil:
		a = appstate.App(v, c.Release.AppID)
	case c.Instance != nil && slices.ContainsFunc(v.ServicesOf(c.Instance.ID), (*model.Service).IsPlaceholder):
		return oneOffParty(v, v.AnyInstance(c.Instance.ID))
	case c.Instance != nil:
		return instanceParty(v, v.AnyInstance(c.Instance.ID))
	case c.Kind == model.KindJob:
		return jobParty(appstate.Jobs.Get(v, appstate.Jobs.Changed(c).Key()))
	}
	if a == nil {
		return party{}
	}
	return appParty(v, a, desiredRelease(v, a))
}

func userParty(v View, u state.User) party {
	switch u.Kind {
	case appstate.AppUser: // also its current release, to which a failure returns
		return appParty(v, appstate.UserOf(u).App, appstate.UserOf(u).Release)
	case appstate.JobUser:
		return jobParty(appstate.UserOf(u).Job)
	case state.InstanceUser:
		return instanceParty(v, u.Instance)
	}
	return party{}
}

func appParty(v View, a *model.App, release *model.Release) party {
	if release == nil || a.Desired == model.WantTerminated {
		return party{}
	}
	p := party{name: appstate.AppPath(a), project: a.Project, app: a, node: base.ValueOrZero(a.Member).Node}
	if pinned := release.Spec.NodeID; pinned != nil {
		p.node = base.ValueOrZero(v.LiveNode(*pinned)).UID
	} else if a.Replicas > 1 {
		p.node = ""
	}
	isIdle := IsIdle(v, a)
	for _, m := range replicaMounts(a, release) {
		writers := max(a.Replicas, 1)
		switch {
		case m.ReadOnly || isIdle:
			writers = 0
		case m.number > 0 || isConfiguration(release, m.VolumeMount):
			writers = 1
		}
		m.Shared = slices.ContainsFunc(release.Settings.Volumes, func(o model.VolumeMount) bool {
			return o.Shared && o.Name+o.HostPath == m.source()
		})
		p.mounts = append(p.mounts, partyMount{m.VolumeMount, writers})
	}
	return p
}

func jobParty(j *appstate.Job) party {
	if j == nil {
		return party{}
	}
	return party{name: state.JobPrefix + j.Path(), project: j.Project, isJob: true, mounts: singleMounts(j.Volumes)}
}

func instanceParty(v View, i *model.Instance) party {
	if i == nil || len(i.Volumes) == 0 || !state.KeepsDomains(i) {
		return party{}
	}
	if i.AppPath != "" || base.ReplicaIn(v, i) != nil || appstate.RunIn(v, i) != nil {
		return party{} // its app or job stands for it
	}
	hasExited := i.Desired == model.WantRunning && !i.Reserved && i.NodeUID != ""
	if hasExited && i.Root == nil {
		return party{} // it has done its task
	}
	node := base.ValueOrZero(v.NodeByUID(i.NodeUID))
	return party{
		name:     string(i.ID),
		node:     cmp.Or(i.NodeUID, i.PinnedNode),
		mounts:   singleMounts(i.Volumes),
		instance: i,
		isLost:   node.Status == model.Removed || node.Forgotten,
	}
}

// oneOffParty returns a one-off instance with the mounts that its app lacks. For example, compose run takes the mounts
// from the local Compose file, which may have been edited since the last deployment. Like a job, the instance may write
// to the volumes of its project.
func oneOffParty(v View, i *model.Instance) party {
	if i == nil || !state.KeepsDomains(i) {
		return party{}
	}
	a := appstate.AppAt(v, i.AppPath)
	if a == nil {
		return instanceParty(v, i)
	}
	mounts := singleMounts(i.Volumes)
	for _, release := range []*model.Release{appstate.Release(v, a.ID, a.CurrentRelease), desiredRelease(v, a)} {
		if release == nil {
			continue
		}
		mounts = slices.DeleteFunc(mounts, func(m partyMount) bool {
			isAccepted := func(own replicaMount) bool { return !own.ReadOnly && covers(own.VolumeMount, m.VolumeMount) }
			return slices.ContainsFunc(replicaMounts(a, release), isAccepted)
		})
	}
	return party{name: string(i.ID), project: a.Project, node: i.NodeUID, mounts: mounts, instance: i, isJob: true}
}

func singleMounts(mounts []model.VolumeMount) (all []partyMount) {
	for _, m := range mounts {
		all = append(all, partyMount{m, 1})
		if m.ReadOnly {
			all[len(all)-1].writers = 0
		}
	}
	return all
}

// describe names a party in a sentence for a caller, who may be limited to some nodes or to a project.
func (p party) describe(v View, caller state.Scope) string {
	switch {
	case p.instance != nil && caller.SeesInstance(v, p.instance):
		return "instance " + cmp.Or(p.instance.Name, p.name)
	case p.instance == nil && caller.SeesProject(p.project):
		return p.name
	}
	return unseenParty
}

// unseenParty stands for an app, a job or an instance that the caller may not see.
const unseenParty = "something that this key cannot see"

// holdsData reports false for the host paths that are made to be shared, such as sockets and devices.
func holdsData(m model.VolumeMount) bool {
	if m.Name != "" {
		return true
	}
	isBelow := func(dir string) bool { return model.Within(m.HostPath, dir) }
	isOfSystem := slices.ContainsFunc([]string{"/dev", "/proc", "/sys", "/run", "/var/run"}, isBelow)
	return !isOfSystem && path.Ext(m.HostPath) != ".sock" && !model.IsTimeZoneFile(m.HostPath)
}

// covers reports whether a mount has all files of another.
func covers(m, part model.VolumeMount) bool {
	if m.Name == "" && part.Name == "" {
		return model.Within(part.HostPath, m.HostPath)
	}
	return m.Name == part.Name && model.Within("/"+part.Subpath, "/"+m.Subpath)
}

// writersOfAll returns how many programs of a party write to all files of a mount, and whether the party has them.
func (p party) writersOfAll(m model.VolumeMount) (writers int, hasAccess bool) {
	for _, own := range p.mounts {
		if covers(own.VolumeMount, m) {
			writers, hasAccess = max(writers, own.writers), true
		}
	}
	return writers, hasAccess
}

// writingMount returns a mount through which a party writes to some files of another mount.
func (p party) writingMount(m model.VolumeMount) (_ partyMount, found bool) {
	for _, own := range p.mounts {
		if own.writesTo(m) {
			return own, true
		}
	}
	return partyMount{}, false
}

// writesTo reports whether a mount writes to some files of another.
func (m partyMount) writesTo(other model.VolumeMount) bool {
	overlaps := covers(m.VolumeMount, other) || covers(other, m.VolumeMount)
	return overlaps && m.writers > 0 && holdsData(m.VolumeMount)
}

// usersOfSource walks the users that may write to the files of a mount.
func usersOfSource(v View, m model.VolumeMount) iter.Seq[state.User] {
	if m.Name == "" {
		return state.WritersOfPath(v, m.HostPath)
	}
	return state.UsersOf(v, state.Volume, m.Name)
}

// InstancesWritingTo walks the instances, including replicas, that write to the same data as a mount does.
func InstancesWritingTo(v View, m model.VolumeMount) iter.Seq[*model.Instance] {
	return func(yield func(*model.Instance) bool) {
		if m.ReadOnly || m.Shared || !holdsData(m) {
			return
		}
		for u := range usersOfSource(v, m) {
			if u.Kind != state.InstanceUser {
				continue
			}
			_, writes := party{mounts: singleMounts(u.Instance.Volumes)}.writingMount(m)
			if writes && !yield(u.Instance) {
				return
			}
		}
	}
}

// otherWriters returns the parties that write to the files of a mount, independently of one party.
func otherWriters(v View, p party, m model.VolumeMount) (others []party) {
	isListed := map[string]bool{}
	for u := range usersOfSource(v, m) {
		other := userParty(v, u)
		if _, writes := other.writingMount(m); writes && !isListed[other.name] && areIndependent(p, other, m) {
			isListed[other.name] = true
			others = append(others, other)
		}
	}
	return others
}

// areIndependent has all exceptions among the writers of the same source.
func areIndependent(p, other party, m model.VolumeMount) bool {
	isOneProject := p.project != "" && strings.EqualFold(p.project, other.project)
	isOneFile := isOneProject && p.isInFile() && other.isInFile()
	switch {
	case p.name == other.name, p.isLost, other.isLost:
		return false
	case isOneFile, isOneProject && (p.isJob || other.isJob): // one owner arranges them
		return false
	case waitsFor(p.instance, other.instance, m), waitsFor(other.instance, p.instance, m) && !other.instance.Reserved:
		return false
	}
	return p.node == "" || other.node == "" || p.node == other.node // a node that is not chosen yet may be the same
}

func (p party) isInFile() bool { return p.app != nil && p.app.Member != nil }
