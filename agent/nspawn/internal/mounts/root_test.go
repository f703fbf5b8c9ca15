package mounts_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// describe prints the text of a link, and the type of anything else.
const describe = `describe() { readlink $1 || stat -c %F $1; }; describe `

func TestSecureRoot_LeavesNoWayOut(t *testing.T) {
	for name, c := range map[string]struct{ script, at, want string }{
		"a relative /run":          {"ln -s var/run run", "run", "var/run"},
		"an absolute /run":         {"ln -s /var/run run", "run", "directory"},
		"a /run that climbs":       {"ln -s ../x run", "run", "directory"},
		"a second link":            {"ln -s var/run run; ln -s /x var", "run", "directory"},
		"a loop":                   {"ln -s run run", "run", "directory"},
		"/run at the root":         {"ln -s . run", "run", "directory"},
		"/run through /dev":        {"mkdir -p dev/shm; ln -s dev/shm/../../x run", "run", "directory"},
		"/run through itself":      {"mkdir -p x/host; ln -s x/host/.. run", "run", "directory"},
		"/run through a new /lib":  {"mkdir -p usr/lib; ln -s /x usr/lib/run; ln -s lib/run run", "run", "directory"},
		"/run through what is not": {"ln -s lib64/../x run", "run", "directory"},
		"a relative /dev":          {"mkdir x; ln -s x dev", "dev", "directory"},
		"an absolute /etc":         {"ln -s /x/etc etc", "etc", "x/etc"},
		"an /etc that is a loop":   {"ln -s /etc etc", "etc", "directory"},
		"an absolute /usr":         {"ln -s /x usr", "usr", "x"},
		"an absolute machine ID":   {"mkdir etc; ln -s /var/id etc/machine-id", "etc/machine-id", "../var/id"},
		"a machine ID in /dev":     {"mkdir etc; ln -s ../dev/stdin etc/machine-id", "etc/machine-id", "regular empty file"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t, c.script)
			plan, err := n.resolve()
			n.check(err)
			n.check(plan.Attach())
			if got := n.shell(describe + c.at); got != c.want {
				t.Errorf("%s is %q, want %q", c.at, got, c.want)
			}
		})
	}
}

func TestSecureRoot_ChangesAPersistentRootOnlyInARescue(t *testing.T) {
	for _, at := range []string{"run", "dev", "proc", "sys"} {
		n := newNode(t, "ln -s /x "+at+"; : >"+at+".link")
		n.record.Spec.Root = &model.InstanceRoot{Volume: "a.root"}
		if got := n.outcome(); !strings.HasPrefix(got, "its /"+at+" is a symbolic link") || n.shell(describe+at) != "/x" {
			t.Errorf("with a link at %s: %q, want a refusal that keeps it", at, got)
		}
		n.record.Spec.Rescue = true
		n.want("")
		if got := n.shell(describe + at + "; describe " + at + ".link-2"); got != "directory /x" {
			t.Errorf("after a rescue, %s and its link are %q", at, got)
		}
	}
}

func TestAttach_RefusesAMachineIDThatAVolumeLeadsOutside(t *testing.T) {
	n := newNode(t, "ln -s /var/id $V/a/machine-id", "a:/etc")
	plan, err := n.resolve()
	n.check(err)
	if err := plan.Attach(); err == nil || !strings.Contains(err.Error(), "make the link relative") {
		t.Errorf("got %v, want a refusal", err)
	}
}
