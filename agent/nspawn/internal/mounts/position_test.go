package mounts_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn/internal/machine"
	"github.com/muster-cloud/muster/agent/nspawn/internal/mounts"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// life plays the history of an app with the mount rows:/app/data.
type life struct {
	*node
	project string
}

// configure prepares the record and the root for a release. All releases but "bare" have VOLUME /data:
//
//	link1, link2, …  images with the link /app/data -> /data
//	plain, bare      images without the link
//	direct           the image link1 with the mount rows:/data, for which the server adds no volume
func (l *life) configure(release string) {
	spec := &l.record.Spec
	spec.Project, spec.App, spec.Hostname, spec.ImageDigest = l.project, "app", "app-1", release
	spec.Volumes, l.record.Binds, l.record.ImageVolumes = nil, nil, []string{"/data"}
	switch release {
	case "direct":
		spec.ImageDigest = "link1"
		l.add("rows:/data")
	case "bare":
		l.record.ImageVolumes = nil
		l.add("rows:/app/data")
	default:
		l.add("rows:/app/data")
		l.add(l.added() + ":/data")
	}
	if strings.HasPrefix(spec.ImageDigest, "link") {
		l.shell("rm -rf app; " + linked)
	} else {
		l.shell("rm -rf app; mkdir -p app/data data")
	}
}

func (l *life) added() string { return l.project + ".app-1-data" }

func (l *life) volume(word string) string {
	if word == "added" {
		return l.added()
	}
	return word
}

// start checks which volume a machine finds at /app/data.
func (l *life) start(step, want string) {
	plan, err := l.resolve()
	l.check(err)
	all := plan.Mounts()
	got := all[0].Volume // /app/data comes before /data
	if got != l.volume(want) {
		l.Fatalf("at %q the machine runs on %s", step, got)
	}
}

// play runs a step. A start is RELEASE>VOLUME, with the volume that it has to run on.
func (l *life) play(step string) {
	action, object, _ := strings.Cut(step, ":")
	switch action {
	case "write":
		l.shell("echo 1 >$V/" + l.volume(object) + "/db")
	case "empty":
		l.shell("rm $V/" + l.volume(object) + "/db")
	case "upgrade": // of the agent, while a release runs
		l.configure(object)
		l.check(l.machine.Write("machine.json", l.record))
		mounts.NoteOlderImageVolumes(l.machine.State, []machine.Machine{l.machine})
	case "downgrade": // release 0.9.0 starts the app on the added volume
		progress := machine.Progress{MountTargets: map[string]string{"/data": "/data"}}
		l.check(l.machine.Write(machine.ProgressFile, progress))
	case "job":
		release, want, _ := strings.Cut(object, ">")
		l.configure(release)
		l.record.Spec.App, l.record.Spec.Hostname = "", "app-run"
		l.start(step, want)
	case "backup":
		l.shell("cp -a $V $V.backup")
	case "undo":
		l.shell("rm -r $V; cp -a $V.backup $V")
	case "move":
		l.move()
	case "copy":
		l.shell("mv $V/" + l.added() + " $V/copy.app-1-data")
		l.project = "copy"
		l.move()
	default:
		release, want, _ := strings.Cut(step, ">")
		l.configure(release)
		l.start(step, want)
	}
}

func TestResolve_KeepsAnAppOnItsDataThroughItsLife(t *testing.T) {
	tier.Require(t, tier.Full, tier.Root)
	const (
		onAdded  = "write:added upgrade:link1 "
		both     = "write:rows write:added "
		byTheBug = both + "upgrade:link1 " // the real data is in rows
		rejected = "plain>rows write:rows "
	)
	manyUpdates := ""
	for n := range 80 {
		manyUpdates += fmt.Sprintf("link%d>added ", n+2)
	}
	for name, steps := range map[string]string{
		"restart and update":             onAdded + "link1>added write:rows link1>added link2>added",
		"failed update":                  onAdded + rejected + "link1>added link2>added",
		"failed update without a VOLUME": onAdded + "bare>rows write:rows link1>added",
		"rollback of another mount path": onAdded + "direct>rows write:rows link1>added",
		"rollback over two releases":     onAdded + "link2>added " + rejected + "link1>added",
		"rollback after a late repair":   onAdded + rejected + "link2>rows link1>added",
		"rollback after many updates":    onAdded + manyUpdates + rejected + "link80>added",
		"rollback after a move":          onAdded + rejected + "move link1>added",
		"rollback in a copy":             onAdded + "copy link1>added " + rejected + "link1>added",
		"rollback to a guess":            both + "link1>added " + rejected + "link1>added",
		"undo with data":                 onAdded + "backup " + rejected + "undo link1>added link2>added",
		"undo to before the upgrade":     both + "backup upgrade:link1 " + rejected + "undo link1>added",
		"failed migration":               onAdded + "job:plain>rows write:rows job:link2>added link2>added",
		"job on an empty added volume":   "write:rows upgrade:link1 job:link1>added write:added link1>added",
		"emptied added volume":           byTheBug + "empty:added job:link1>added link1>added link2>added",
		"emptied volume of the owner":    byTheBug + rejected + "link2>rows empty:rows job:link2>rows link3>rows",
		"emptied guess":                  both + "link1>added empty:added job:link1>added link1>added",
		"rollback under the new agent":   byTheBug + "bare>rows link2>rows move link2>rows copy link3>rows",
		"rollback under the old agent":   both + "upgrade:plain link1>rows",
		"return from an old image":       byTheBug + rejected + "link2>rows link1>added link2>rows link3>rows",
		"downgrade of a new app":         "link1>rows downgrade write:added upgrade:link1 link1>added",
		"downgrade of an app on rows":    "link1>rows write:rows downgrade write:added upgrade:link1 link1>rows",
		"new app":                        "job:link1>rows link1>rows write:rows plain>rows write:added link1>rows",
		"first link":                     "plain>rows write:rows write:added job:link1>rows link1>rows",
		"first link, data in the added":  "link1>rows plain>rows write:added job:link1>added link1>added",
	} {
		t.Run(name, func(t *testing.T) {
			l := &life{node: newNode(t, "true"), project: "shop"}
			l.check(mounts.RecordOlder(l.machine.State, nil, nil))
			l.configure("plain")
			for step := range strings.FieldsSeq(steps) {
				l.play(step)
			}
		})
	}
}
