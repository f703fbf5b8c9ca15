package fleet_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// SSH keys and user data are for the first boot of a system. A launch is refused if they could not work there.
func TestLaunchInstance_RefusesUnusableFirstBootSettings(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features(), Images: []string{"minimal", "debian"}})
	for _, test := range []struct {
		name  string
		input model.LaunchInstanceInput
	}{
		{
			name:  "a truncated SSH key",
			input: model.LaunchInstanceInput{Image: "debian", SSHKeys: []string{"ssh-ed25519 AAAA"}},
		},
		{
			name:  "too much user data",
			input: model.LaunchInstanceInput{Image: "debian", UserData: strings.Repeat("#", model.MaxUserDataBytes+1)},
		},
		{
			name:  "user data with a command in place of a boot",
			input: model.LaunchInstanceInput{Image: "debian", UserData: "#!/bin/sh", Command: []string{"sh"}},
		},
		{
			name:  "user data in base64",
			input: model.LaunchInstanceInput{Image: "debian", UserData: "IyEvYmluL3No"},
		},
		{
			name:  "user data for the minimal image, which boots no system",
			input: model.LaunchInstanceInput{Image: "minimal", UserData: "#!/bin/sh"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.input.Type = model.Nano

			_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, test.input)

			fixture.WantCode(t, err, model.Invalid)
		})
	}
}

// Only the cloud-init of the image can judge a configuration, so a launch accepts what a YAML library would refuse.
func TestLaunchInstance_AcceptsTheYAMLOfCloudInit(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features(), Images: []string{"debian"}})
	for _, line := range []string{"runcmd: [[su, -, deploy]]", `runcmd: ["ls"]# for now`, `{"a": "\/ \ud83d\ude00"}`} {
		input := model.LaunchInstanceInput{Type: model.Nano, Image: "debian", UserData: "#cloud-config\n" + line}

		_, _, err := server.Fleet.LaunchInstance(fixture.Ctx, input)

		fixture.NoError(t, err)
	}
}

// User data may contain passwords, so only the node of the instance can fetch it. That node gets it without the byte
// order mark and the line ends of a Windows editor.
func TestUserData_IsGivenOnlyToTheNodeOfItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		ownNode := joinNode(t, server, nodeSpec{ID: "own", Features: model.Features(), Images: []string{"debian"}})
		otherNode := joinNode(t, server, nodeSpec{ID: "other", Images: []string{"minimal"}})

		input := model.LaunchInstanceInput{Type: model.Nano, Image: "debian", UserData: "\ufeff#!/bin/sh\r\ns3cret"}
		instance := server.Launch(t, input) // on the node "own", which alone has the image
		// User data is stored as a secret, which the periodic cleanup of unused secrets must spare.
		sleepWithHeartbeats(t, ownNode, 3*time.Second) // that cleanup runs meanwhile

		secretID := instance.FirstBoot.UserDataID
		userData, err := server.Catalog.AssignedSecret(fixture.Ctx, ownNode.UID, ownNode.Incarnation, secretID)
		fixture.NoError(t, err)
		fixture.Equal(t, "user data", "#!/bin/sh\ns3cret", string(userData))

		_, err = server.Catalog.AssignedSecret(fixture.Ctx, otherNode.UID, otherNode.Incarnation, secretID)
		fixture.WantCode(t, err, model.NotFound)

		// The change log stores an instance as JSON, which must not reveal the user data either.
		asInChangeLog, err := json.Marshal(instance)
		fixture.NoError(t, err)
		if strings.Contains(string(asInChangeLog), "s3cret") {
			t.Errorf("the JSON of the instance has its user data: %s", asInChangeLog)
		}
	})
}

// User data runs once, so an instance keeps the first result that its node reports. Each report here also names a
// failed systemd unit, which the instance keeps only if the result is a failure. An instance without user data has no
// status for it.
func TestUserData_KeepsTheFirstResultThatTheNodeReports(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, nodeSpec{ID: "n1", Features: model.Features(), Images: []string{"debian"}})
	withoutUserData := launchRunningInstance(t, node, model.LaunchInstanceInput{Type: model.Nano, Image: "debian"})
	fixture.Equal(t, "status without user data", nil, withoutUserData.UserDataStatus)

	pending, succeeded, failed := new(model.UserDataPending), new(model.UserDataSucceeded), new(model.UserDataFailed)
	type report struct {
		instanceStatus model.InstanceStatus
		result         *model.UserDataStatus // what the node reports
		want           *model.UserDataStatus // what the instance has after that report
		wantFailedUnit string
	}
	for _, test := range []struct {
		name    string
		reports []report
	}{
		{
			name: "a success stays when later reports omit it",
			reports: []report{
				{instanceStatus: model.Running, result: pending, want: pending},
				{instanceStatus: model.Running, result: succeeded, want: succeeded},
				{instanceStatus: model.Running, result: nil, want: succeeded},
			},
		},
		{
			name: "a failure stays despite a later success",
			reports: []report{
				{instanceStatus: model.Running, result: failed, want: failed, wantFailedUnit: "setup.service"},
				{instanceStatus: model.Running, result: succeeded, want: failed, wantFailedUnit: "setup.service"},
			},
		},
		{
			name:    "the result counts although the instance has already stopped",
			reports: []report{{instanceStatus: model.Stopped, result: succeeded, want: succeeded}},
		},
		{
			name: "with an old agent, which reports no result, the status is cleared once the instance runs",
			reports: []report{
				{instanceStatus: model.Provisioning, result: nil, want: pending},
				{instanceStatus: model.Running, result: nil, want: nil},
			},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			input := model.LaunchInstanceInput{Type: model.Nano, Image: "debian", UserData: "#!/bin/sh"}
			id := server.Launch(t, input).ID

			for _, report := range test.reports {
				node.sendReport(t, instanceReport{
					ID:                 id,
					Status:             report.instanceStatus,
					UserDataStatus:     report.result,
					UserDataFailedUnit: "setup.service",
				})

				instance := server.View().Instance(id)
				fixture.Equal(t, "status of the user data", report.want, instance.UserDataStatus)
				fixture.Equal(t, "failed unit", report.wantFailedUnit, instance.UserDataFailedUnit)
			}
		})
	}
}
