package confine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// VerifyCopies returns CONFLICT if changes let a copy affect anything outside of it, or make something outside depend on
// it. It is a state.Verifier for all callers.
func VerifyCopies(before, after View, changes []*model.Change) error {
	r := copyReview{before, after}
	for _, c := range changes {
		if c.Deleted && c.Kind != model.KindProject {
			continue
		}
		if err := r.checkChange(c); err != nil {
			return err
		}
	}
	return nil
}

type copyReview struct{ before, after View }

// refuseInCopy returns nil if o is nil.
func refuseInCopy(o *model.ProjectCopy, format string, args ...any) error {
	if o == nil {
		return nil
	}
	return model.Errorf(model.Conflict, "as a copy of %s, %s "+format, append([]any{o.CopyOf, o.Name}, args...)...)
}

func (r copyReview) checkChange(c *model.Change) error {
	v, isNew := r.after, c.PreviousRevision == 0
	_, key, _ := strings.Cut(c.ObjectID, ":")
	switch {
	case c.App != nil && c.App.Desired == model.WantRunning:
		return r.checkApp(c.App)
	case c.Instance != nil && isNew:
		return r.checkWorkloads(appstate.CopyAt(v, c.Instance.AppPath), Key{}.ofInstance(v, c.Instance)...)
	case c.Service != nil && c.Service.Desired == model.WantRunning && !c.Service.Gone():
		return r.checkService(c.Service)
	case c.VolumeJob != nil && isNew && c.VolumeJob.Kind == model.BackupJob:
		for _, o := range c.VolumeJob.Volumes {
			if err := r.refuseBackup(o.Name); err != nil {
				return err
			}
		}
	case c.VolumeRecord != nil && c.VolumeRecord.Every > 0:
		return r.refuseBackup(c.VolumeRecord.Name)
	case c.Key != nil && isNew:
		return refuseInCopy(appstate.CopyNamed(v, c.Key.Scope.Project),
			"has no keys of its own: use a key of the original, or give a new project another name")
	case c.Kind == model.KindJob:
		return r.checkJob(appstate.Jobs.Changed(c))
	case c.Kind == model.KindHost:
		if h := hosts.Changed(c); len(h.Users) == 0 {
			return refuseInCopy(appstate.CopyAt(v, h.AppName),
				"has real data, so its domain %s needs a login: give it the key logins=FILE", h.Name+h.Path)
		}
	case c.Kind == model.KindProject:
		if p := state.Projects.Get(v, key); p == nil || !p.Isolated || len(p.Allowed) > 0 || r.wasOpened(p) {
			return refuseInCopy(appstate.CopyNamed(v, key),
				"stays isolated: reach it with muster forward or muster exec")
		}
	case c.Kind == model.KindProjectMove:
		return refuseInCopy(appstate.CopyNamed(v, key), "cannot move: remove it, and copy the original again")
	}
	return nil
}

func (r copyReview) wasOpened(p *model.Project) bool {
	was := state.Projects.Get(r.before, p.Name)
	return was != nil && was.Closed && !p.Closed
}

func (r copyReview) refuseBackup(volume string) error {
	return refuseInCopy(appstate.CopyWithVolume(r.after, volume),
		"has no backups: to keep its data, run muster volume export %s", volume)
}

func (r copyReview) checkApp(a *model.App) error {
	o := appstate.CopyNamed(r.after, a.Project)
	switch alerts := a.AlertSettings.Alerts; {
	case o == nil:
	case a.Backup.Policy().Every > 0:
		return refuseInCopy(o, "has no backups: deploy %s without a schedule", a.Name)
	case alerts != nil && *alerts:
		return refuseInCopy(o, "sends no alerts: deploy %s without them", a.Name)
	}
	return r.checkWorkloads(o, ofApp(r.after, a))
}

func (r copyReview) checkService(s *model.Service) error {
	i := r.after.AnyInstance(s.InstanceID)
	if i == nil {
		return nil
	}
	o := appstate.CopyAt(r.after, i.AppPath)
	if o == nil || o.Status == model.CopyRemoving {
		return nil
	}
	spec := model.DeployServiceInput{Publish: s.Publish, RegisterWhenStable: s.RegisterWhenStable, Runtime: s.Runtime}
	return checkCopySettings(o, workload{name: s.Name, spec: spec})
}

func (r copyReview) checkJob(j *appstate.Job) error {
	o := appstate.CopyNamed(r.after, j.Project)
	if o != nil && j.Schedule != "" {
		return refuseInCopy(o, "runs nothing on a schedule: omit it, and use muster job run %s", j.Path())
	}
	return r.checkWorkloads(o, Key{}.ofJob(r.after, j))
}

// checkWorkloads judges what runs in a copy, or outside of all copies if o is nil.
func (r copyReview) checkWorkloads(o *model.ProjectCopy, all ...workload) (err error) {
	for _, w := range all {
		if o == nil {
			err = cmp.Or(err, r.checkOutsider(w))
			continue
		}
		err = cmp.Or(err, CheckCopyStarted(o), checkCopySettings(o, w))
		for _, name := range w.volumes() {
			if !r.mayMount(o, name) {
				err = cmp.Or(err, refuseInCopy(o, "mounts only volumes that it has created, and %s has %s: use a "+
					"new name that begins with %q", w.name, name, o.Name+"."))
			}
		}
	}
	return err
}

func (r copyReview) checkOutsider(w workload) (err error) {
	const format = "is removed with its %s %s, so %s cannot use that: create a separate one outside the copy"
	for _, name := range w.volumes() {
		err = cmp.Or(err, refuseInCopy(appstate.CopyWithVolume(r.after, name), format, "volume", name, w.name))
	}
	for _, name := range w.secrets() {
		err = cmp.Or(err, refuseInCopy(appstate.CopyAt(r.after, name), format, "secret", name, w.name))
	}
	return err
}

// mayMount admits the volumes of a copy, and new ones with its prefix, which it lists a moment later.
func (r copyReview) mayMount(o *model.ProjectCopy, name string) bool {
	if appstate.ListsVolume(o, name) {
		return true
	}
	if !strings.HasPrefix(name, o.Name+".") {
		return false
	}
	own := r.before
	own.Scope = state.ProjectScope(model.KeyScope{Project: o.Name})
	if state.HasUser(own, state.Volume, name, state.AnyUser) {
		return true
	}
	for n := range r.before.Nodes() {
		if n.HasVolume(name) {
			return false
		}
	}
	for j := range appstate.OpenVolumeJobs(r.before) {
		if slices.ContainsFunc(j.Volumes, func(o model.JobVolume) bool { return o.As == name }) {
			return false
		}
	}
	return r.before.VolumeRecord(name) == nil && !state.HasUser(r.before, state.Volume, name, state.AnyUser)
}

// CheckCopyStarted returns CONFLICT for a copy that cannot run anything.
func CheckCopyStarted(o *model.ProjectCopy) error {
	if o.Status == model.CopyStarted {
		return nil
	}
	return refuseInCopy(o, "runs nothing while it is %s: see muster project show %s", o.Status, o.Name)
}

func checkCopySettings(o *model.ProjectCopy, w workload) error {
	switch {
	case w.spec.Publish != nil || len(w.spec.Runtime.Ports) > 0:
		return refuseInCopy(o, "has no forwarded ports: reach %s with muster forward", w.name)
	case len(w.spec.RegisterWhenStable) > 0:
		return refuseInCopy(o, "has no entries in the discovery feed: deploy %s without them", w.name)
	}
	for _, name := range w.secrets() {
		if !strings.HasPrefix(state.SecretKey(o.Name, name), o.Name+"/") {
			return refuseInCopy(o, "uses only its own secrets, and %s has %s: run muster secret set %s/NAME",
				w.name, name, o.Name)
		}
	}
	return CheckCopyMounts(o, w.name, w.spec.Volumes, w.spec.Runtime.Devices)
}

// CheckCopyMounts returns CONFLICT for devices and host paths through which an app of a copy could change its node.
func CheckCopyMounts(o *model.ProjectCopy, app string, mounts []model.VolumeMount, devices []string) error {
	if len(devices) > 0 {
		return refuseInCopy(o, "cannot have the device %s of %s: move that app into a project of its own",
			devices[0], app)
	}
	for _, m := range mounts {
		if ReachesNode(m) {
			return refuseInCopy(o, "cannot have the absolute bind mount %s of %s, because sockets work even in a "+
				"read-only one: use a volume, or a relative path without --in-place, "+
				"or move that app into a project of its own",
				m.HostPath, app)
		}
	}
	return nil
}

// ReachesNode reports whether a mount lets an app affect its node. Any directory can get a socket or a pipe later.
func ReachesNode(m model.VolumeMount) bool {
	return m.HostPath != "" && (!m.ReadOnly || !model.IsTimeZoneFile(m.HostPath))
}
