package fleet_test

import (
	"cmp"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

type launchInput = model.LaunchInstanceInput

// hiddenValue is in every value that a difference must not show.
const hiddenValue = "hunter2"

// launchDifferenceCase has one field of a launch, and the differences that it causes beside a plain NANO instance.
type launchDifferenceCase struct {
	field      string
	input      launchInput
	wantFields string
}

func launchDifferenceCases() []launchDifferenceCase {
	const sshKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl ann"
	domain := model.HostInput{Host: "Shop.internal", Port: new(80), Logins: []string{"ann:" + hiddenValue}}
	mounts := []model.VolumeMount{{Name: "b", Path: "/b"}, {Name: "a", Path: "/a", ReadOnly: true}}
	return []launchDifferenceCase{
		{"Type", launchInput{Type: model.Micro}, "cpuLimit memLimitMb"},
		{"CPULimit", launchInput{CPULimit: 30}, "cpuLimit"},
		{"MemLimitMB", launchInput{MemLimitMB: 64}, "memLimitMb"},
		{"DiskLimitMB", launchInput{DiskLimitMB: 64}, "diskLimitMb"},
		{"Image", launchInput{Image: "shop"}, "image"}, // which has a VOLUME
		{"Entrypoint", launchInput{Image: "shop", Entrypoint: []string{"sh"}}, "image entrypoint"},
		{"Command", launchInput{Command: []string{"sleep", "9"}}, "command"},
		{"Env", launchInput{Env: model.Map{"TOKEN": hiddenValue}}, "env.TOKEN"},
		{"Labels", launchInput{Labels: model.Map{"pool": ""}}, "labels.pool"},
		{"NodeSelector", launchInput{NodeSelector: model.Map{"zone": "a"}, Queue: true}, "nodeSelector"},
		{"NodeID", launchInput{NodeID: new("n2")}, "nodeId"},
		{"Volumes", launchInput{Volumes: mounts}, "volumes"},
		{"Capabilities", launchInput{Capabilities: []string{"net_admin"}}, "capabilities"},
		{"UserNamespace", launchInput{UserNamespace: new(true)}, "userNamespace"},
		{"Restart", launchInput{Restart: model.RestartAlways}, "restart"},
		{"StopGrace", launchInput{StopGrace: new(time.Duration(0))}, "stopGrace"},
		{"Protected", launchInput{Protected: true}, "protected"},
		{"Persistent", launchInput{Persistent: true}, "persistent"},
		{"Nesting", launchInput{Image: "debian", Persistent: true, Nesting: true}, "image persistent nesting"},
		{"SSHKeys", launchInput{Image: "debian", SSHKeys: []string{sshKey + "\n"}}, "image sshKeys"},
		{"UserData", launchInput{Image: "debian", UserData: "#!/bin/sh\r\n" + hiddenValue}, "image userData"},
		{"Hosts", launchInput{Hosts: []model.HostInput{domain}}, "hosts"},
		{"Ephemeral", launchInput{Ephemeral: true}, "ephemeral"},
		{"MaxLifetime", launchInput{Ephemeral: true, MaxLifetime: new(time.Hour)}, "ephemeral maxLifetime"},
	}
}

// joinCapableNode registers a node that can run an instance with any setting, and has the images minimal and debian.
func joinCapableNode(t *testing.T, server *fixture.Server, id string) {
	t.Helper()
	features := append(model.Features(), model.FeatureRootVolumes, model.FeatureVolumeIDs)
	input := firstRegistration(nodeSpec{ID: id, Features: features, Images: []string{"minimal", "debian"}})
	input.DiskLimits = true
	fixture.NoError(t, fixture.ErrOf(server.NodeSync.RegisterNode(fixture.Ctx, input)))
}

// ensureInstance launches with ifMissing, by default a NANO instance of the image minimal. It returns whether that has
// created an instance, and the differences.
func ensureInstance(t *testing.T, server *fixture.Server, name string, input launchInput) (bool, []model.FieldChange) {
	t.Helper()
	input.Name, input.IfMissing = name, true
	input.Type, input.Image = cmp.Or(input.Type, model.Nano), cmp.Or(input.Image, "minimal")
	outcome, err := server.Fleet.Launch(fixture.Ctx, input)
	fixture.NoError(t, err)
	if text := fmt.Sprint(outcome.Differences); strings.Contains(text, hiddenValue) {
		t.Errorf("the differences %s show a hidden value", text)
	}
	return outcome.Created, outcome.Differences
}

func fieldsOf(differences []model.FieldChange) string {
	var fields []string
	for _, difference := range differences {
		fields = append(fields, difference.Field)
	}
	return strings.Join(fields, " ")
}

// Each setting is reported if an existing instance lacks it, and is not reported for the instance that it has created.
func TestIfMissing_ComparesEachSettingOfALaunch(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	for _, id := range []string{"n1", "n2"} {
		joinCapableNode(t, server, id)
	}
	server.PutOCI(t, "shop", "a", runtime.GOARCH)
	ensureInstance(t, server, "plain", launchInput{NodeID: new("n1"), UserNamespace: new(false)})
	for _, test := range launchDifferenceCases() {
		t.Run(test.field, func(t *testing.T) {
			created, differences := ensureInstance(t, server, "plain", test.input)
			fixture.Equal(t, "created beside the plain instance", false, created)
			fixture.Equal(t, "differences from the plain instance", test.wantFields, fieldsOf(differences))

			created, _ = ensureInstance(t, server, test.field, test.input)
			fixture.Equal(t, "created under a new name", true, created)
			_, differences = ensureInstance(t, server, test.field, test.input)
			fixture.Equal(t, "differences from its own instance", nil, differences)
		})
	}
}

// A new field of a launch must be compared, unless it says only how to launch.
func TestIfMissing_HasACaseForEachFieldOfALaunch(t *testing.T) {
	t.Parallel()
	withoutCase := strings.Fields("Name Queue QueueTimeout RequestID IfMissing Acknowledge RootVolume RemoveVolumes " +
		"Attach Project")
	for field := range reflect.TypeFor[launchInput]().Fields() {
		isItsCase := func(c launchDifferenceCase) bool { return c.field == field.Name }
		if !slices.ContainsFunc(launchDifferenceCases(), isItsCase) && !slices.Contains(withoutCase, field.Name) {
			t.Errorf("compare %s in launchDifferences, and give it a case", field.Name)
		}
	}
}

// Hidden values are compared, and a difference says only that one is another.
func TestIfMissing_NoticesAnotherHiddenValue(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features(), Images: []string{"debian"}})
	launchWith := func(value string) launchInput {
		return launchInput{
			Image:    "debian",
			Env:      model.Map{"TOKEN": value},
			UserData: "#!/bin/sh\n" + value,
			Hosts:    []model.HostInput{{Host: "shop.internal", Port: new(80), Logins: []string{"ann:" + value}}},
		}
	}
	ensureInstance(t, server, "box", launchWith(hiddenValue))

	_, differences := ensureInstance(t, server, "box", launchWith(hiddenValue+"x"))

	fixture.Equal(t, "fields", "env.TOKEN userData hosts", fieldsOf(differences))
	want := model.FieldChange{Field: "env.TOKEN", From: "(a value)", To: "(another value)"}
	fixture.Equal(t, "the variable", want, differences[0])
}

// A key for some nodes may not see domains, so it learns nothing about them from the differences.
func TestIfMissing_ShowsNoDomainsToALimitedKey(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	ensureInstance(t, server, "box", launchInput{Hosts: []model.HostInput{{Host: "shop.internal", Port: new(80)}}})
	limited := server.NewCaller("limited", model.Operator, &model.KeyScope{Nodes: []string{"n1"}})

	_, differences := ensureInstance(t, server, "box", launchInput{})
	input := launchInput{Name: "box", Type: model.Nano, Image: "minimal", IfMissing: true}
	outcome, err := server.Fleet.Launch(limited, input)

	fixture.Equal(t, "differences for an unlimited key", "hosts", fieldsOf(differences))
	fixture.NoError(t, err)
	fixture.Equal(t, "created for the limited key", false, outcome.Created)
	fixture.Equal(t, "differences for the limited key", nil, outcome.Differences)
}

// What has happened since the launch counts if it matters to the caller: a failure and a new version of the image do,
// and a label that an operator has added does not. An update ends a difference, even before the next start.
func TestIfMissing_FollowsTheInstance(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features()})
	server.PutOCI(t, "shop", "a", runtime.GOARCH)
	box := launchRunningInstance(t, node, launchInput{Name: "box", Type: model.Nano, Image: "shop"})
	wanted := launchInput{Type: model.Micro, Image: "shop"}

	update := model.UpdateInstanceInput{ID: box.ID, Type: model.Micro, SetLabels: model.Map{"owner": "ann"}}
	fixture.NoError(t, fixture.ErrOf3(server.Fleet.UpdateInstance(fixture.Ctx, update)))
	_, differences := ensureInstance(t, server, "box", wanted)
	fixture.Equal(t, "differences after the update", nil, differences)

	node.sendReport(t, instanceReport{ID: box.ID, Status: model.Failed, ExitCode: new(1)})
	server.PutOCI(t, "shop", "b", runtime.GOARCH)
	_, differences = ensureInstance(t, server, "box", wanted)
	fixture.Equal(t, "differences after the failure", []model.FieldChange{
		{Field: "status", From: "FAILED", To: "RUNNING"},
		{Field: "image", From: "shop@" + fixture.Digest("a"), To: "shop@" + fixture.Digest("b")},
	}, differences)
}

// A launch on an existing root is compared by that volume, and accepts the mounts that the root has brought along.
func TestIfMissing_ComparesAnExistingRoot(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinCapableNode(t, server, "n1")
	data := []model.VolumeMount{{Name: "data", Path: "/data"}}
	ensureInstance(t, server, "dev", launchInput{Image: "debian", Persistent: true, Volumes: data})

	_, sameRoot := ensureInstance(t, server, "dev", launchInput{RootVolume: "dev.root"})
	leavingDataOut := launchInput{RootVolume: "dev.root", RemoveVolumes: []string{"data"}}
	_, withoutData := ensureInstance(t, server, "dev", leavingDataOut)
	_, otherRoot := ensureInstance(t, server, "dev", launchInput{RootVolume: "other.root"})

	fixture.Equal(t, "differences with the same root", "", fieldsOf(sameRoot))
	fixture.Equal(t, "differences without its volume", "volumes", fieldsOf(withoutData))
	fixture.Equal(t, "differences with another root", "rootVolume", fieldsOf(otherRoot))
}
