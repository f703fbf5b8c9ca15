package appstate

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Rehearsals has the rehearsals by RehearsalKey. The sealed part is the log.
const Rehearsals = state.Kind[Rehearsal](model.KindRehearsal)

// Rehearsal is a rehearsal with what the server needs to continue it.
type Rehearsal struct {
	model.Rehearsal
	Number int            `json:"number"`
	Work   *RehearsalWork `json:"work,omitempty"` // nil once it has ended
	// Differences are those that stop an update, also the accepted ones.
	Differences Differences `json:"differences,omitempty"`
	// ReasonOutput is the part of StatusReason that a program has printed.
	ReasonOutput string `json:"reasonOutput,omitempty"`
}

// Differences identifies what differs after an update, each with the share that is lost, from 0 to 1.
type Differences = map[string]float64

// RehearsalWork is the state of a rehearsal in progress.
type RehearsalWork struct {
	By       state.Delegate `json:"by"`
	Deadline time.Time      `json:"deadline"`
	StepAt   time.Time      `json:"stepAt"` // the beginning of its status
	Without  []string       `json:"without"`
	// Original identifies the releases of the original at the beginning.
	Original string `json:"original"`
	// Exclusive refuses other deployments of the project.
	Exclusive bool     `json:"exclusive"`
	Jobs      []string `json:"jobs"` // that back the original up
	// LocalRestores has the volumes that the copy will probably get on their own node, with their names in the copy.
	LocalRestores model.Map `json:"localRestores,omitempty"`
	// Agents has the incarnations of the copy's nodes before the update.
	Agents map[model.NodeUID]int64 `json:"agents"`
	Before []RehearsedApp          `json:"before"`
	After  []RehearsedApp          `json:"after"`
	// Update is the id of the secret value that has the waiting update. Uploads and Files are what that needs.
	Update  string        `json:"update"`
	Uploads []string      `json:"uploads"`
	Files   model.Runtime `json:"files"`
	// Baseline is the id of the secret value that has the pages and the rows of the old version; empty for none.
	Baseline string `json:"baseline,omitempty"`
	// Accepted are the differences that do not stop the update.
	Accepted Differences `json:"accepted,omitempty"`
	// Unattended reports that no person has seen what the update changes.
	Unattended bool `json:"unattended,omitempty"`
	// Broken has the apps that do not work in the original.
	Broken []string `json:"broken,omitempty"`
	// Unproven has the checks that have never passed in the original, by app.
	Unproven map[string][]string `json:"unproven,omitempty"`
	// Replaced has the volumes that no app mounts after the update, with the new ones of their apps.
	Replaced model.Map `json:"replaced,omitempty"`
	// Backup has the update's settings for backups, by app.
	Backup map[string]model.BackupSettings `json:"backup,omitempty"`
}

// RehearsedApp says how to check an app in a copy, which has no hosts.
type RehearsedApp struct {
	Name    string       `json:"name"`
	Hosts   []model.Host `json:"hosts"`
	Command []string     `json:"command"`
	// Ports has the first published TCP ports.
	Ports []model.PortMapping `json:"ports,omitempty"`
	// OtherPorts counts its further forwarded ports and ranges.
	OtherPorts int `json:"otherPorts,omitempty"`
}

// RehearsalKey returns the key for an id such as shop.3. The keys of a project sort by number.
func RehearsalKey(id string) string {
	project, digits, _ := strings.Cut(id, ".")
	number, _ := strconv.Atoi(digits) // no rehearsal has the number 0
	return fmt.Sprintf("%s/%010d", strings.ToLower(project), number)
}

// RehearsalsOf returns the rehearsals of a project, newest first.
func RehearsalsOf(v View, project string) []*Rehearsal {
	all := Rehearsals.ListUnder(v, strings.ToLower(project)+"/")
	slices.Reverse(all)
	return all
}

// OpenRehearsal returns the rehearsal of a project that is in progress, or nil.
func OpenRehearsal(v View, project string) *Rehearsal {
	if all := RehearsalsOf(v, project); len(all) > 0 && all[0].Work != nil {
		return all[0]
	}
	return nil
}

// RehearsalCopyName returns the name of the project in which a rehearsal runs.
func RehearsalCopyName(project string, number int) string {
	name := fmt.Sprintf("%s-rehearsal%d", project, number)
	if model.CheckProjectName("", name) != nil {
		return fmt.Sprintf("rehearsal-x%.6x", sha256.Sum256([]byte(name)))
	}
	return name
}

// RehearsalOfCopy returns the rehearsal in progress whose copy a project is, or nil.
func RehearsalOfCopy(v View, project string) *Rehearsal {
	c := CopyNamed(v, project)
	if c == nil || c.Purpose != model.CopyForRehearsal {
		return nil
	}
	if o := Rehearsals.Get(v, RehearsalKey(c.Owner)); o != nil && o.Work != nil {
		return o
	}
	return nil
}

// RehearsedHosts returns the hosts that a release in the copy of a rehearsal would have in the original.
func RehearsedHosts(v View, release *model.Release) []model.Host {
	if release == nil {
		return nil
	}
	a := App(v, release.AppID)
	if a == nil {
		return nil
	}
	o := RehearsalOfCopy(v, a.Project)
	if o == nil {
		return nil
	}
	if o.Status == model.RehearsalTrying && release.Number == a.LatestRelease {
		return rehearsedHostsOf(o.Work.After, a.Name)
	}
	return rehearsedHostsOf(o.Work.Before, a.Name)
}

// HasRehearsedHost reports whether the update of a rehearsal gives an app of its copy a host in the original.
func HasRehearsedHost(v View, project, app string) bool {
	o := RehearsalOfCopy(v, project)
	return o != nil && len(rehearsedHostsOf(o.Work.After, app)) > 0
}

func rehearsedHostsOf(apps []RehearsedApp, name string) []model.Host {
	for _, app := range apps {
		if app.Name == name {
			return app.Hosts
		}
	}
	return nil
}

// WithRehearsedBackup returns an app as a backup job has to see it. The job of a rehearsal has the pause and the
// commands of the update. The retention stays, because the update may never be applied.
func WithRehearsedBackup(v View, job string, a *model.App) *model.App {
	o := OpenRehearsal(v, a.Project)
	if o == nil || !slices.Contains(o.Work.Jobs, job) {
		return a
	}
	next, found := o.Work.Backup[a.Name]
	if !found {
		return a
	}
	a = a.Clone()
	a.Backup.BackupPause = next.BackupPause
	a.Backup.BeforeBackup = next.BeforeBackup
	a.Backup.AfterBackup = next.AfterBackup
	return a
}
