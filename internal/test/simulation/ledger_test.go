package simulation_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/muster-cloud/muster/agent/driver"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/registry"
)

// ledger knows what the replicas have written, and what the operator was told. It holds one rule: an app runs on the
// data that it last wrote, unless a person was told otherwise.
type ledger struct {
	c       *cluster
	mu      sync.Mutex
	writes  int
	content map[string]string // the last write, by volume
	// givenUp is the number of the newest instance at the time when a person gave up the data of a volume.
	givenUp map[string]int64
	last    map[string]string // the volume of each replica
	left    map[string]bool   // the volumes of which a person was told that they are left behind
}

const rowsFile = "rows"

func rowsIn(dir string) string {
	text, _ := os.ReadFile(filepath.Join(dir, rowsFile))
	return string(text)
}

// use checks what a replica finds in its volume when it starts, and writes to it.
func (l *ledger) use(spec driver.Spec, volume, dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var number int64
	_, _ = fmt.Sscanf(spec.Instance, "i-%d", &number)
	if number <= l.givenUp[volume] {
		return // its node has not heard of that yet
	}
	if want, written := l.content[volume]; written && rowsIn(dir) != want {
		l.c.fault("%s starts with %q in %s, and the last write was %q", spec.Hostname, rowsIn(dir), dir, want)
	}
	// A release that fails returns to the volume that it has left.
	if before := l.last[spec.Hostname]; before != volume && l.content[before] != "" && !l.left[before] && !l.left[volume] {
		l.c.fault("%s starts with the volume %s in place of %s, and nobody was told", spec.Hostname, volume, before)
	}
	l.writes++
	l.last[spec.Hostname] = volume
	l.content[volume] = fmt.Sprint("write ", l.writes, " by ", spec.Hostname)
	must(os.WriteFile(filepath.Join(dir, rowsFile), []byte(l.content[volume]), 0o600))
}

// setAside checks that a directory which is renamed does not have the current data.
func (l *ledger) setAside(volume, dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if want := l.content[volume]; want != "" && rowsIn(dir) == want {
		l.c.fault("%s is set aside, although it has the last write", dir)
	}
}

// giveUp records that a person has chosen to do without the data of a volume. v is the state before that.
func (l *ledger) giveUp(v registry.View, volume string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.c.note("the data of %s is given up", volume)
	delete(l.content, volume)
	l.givenUp[volume] = v.Meta().Sequences[model.InstanceSequence]
}

// read records what the result of a change says.
func (l *ledger) read(d *apps.Deployment, scalesOnly bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	warns := func(code string) bool {
		return slices.ContainsFunc(d.Warnings, func(w model.Warning) bool { return w.Code == code })
	}
	for _, o := range d.Volumes {
		if o.Use == model.UseLeftBehind && (scalesOnly || warns(model.WarnVolumeLeftBehind)) {
			l.left[o.Volume] = true
		}
		if o.Use == model.UseNew && l.content[o.Volume] != "" {
			l.c.fault("%s is announced as new, and has data", o.Volume)
		}
	}
	if d.App.Replicas > 1 && len(d.Release.Spec.Volumes) > 0 && !warns(model.WarnVolumeShared) {
		l.c.fault("the replicas of %s share a volume, and nobody was told", d.App.Name)
	}
}

// removeApp records that a person has removed an app, which leaves its volumes behind.
func (l *ledger) removeApp(app string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for volume := range l.content {
		l.left[volume] = l.left[volume] || strings.HasPrefix(volume, app)
	}
}

func (l *ledger) starts() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writes
}
