package services_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The file behind a deployUrl can change. So the first checksum that a node reports for its download is stored, and the
// node is told to accept only that file from then on. A checksum from the user is stored in lower case, and also stays.
func TestArtifact_KeepsItsFirstChecksum(t *testing.T) {
	t.Parallel()
	firstChecksum, laterChecksum := strings.Repeat("a", 64), strings.Repeat("b", 64)
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.DeployURL = "http://h/app"
	unpinned := deployService(t, server, input) // without a checksum from the user
	input.Name, input.Port, input.SHA256 = "pinned", 81, strings.ToUpper(firstChecksum)
	pinned := deployService(t, server, input)
	reportChecksumOfBoth := func(checksum string) {
		t.Helper()
		reports := []serviceReport{healthyReport(unpinned), healthyReport(pinned)}
		reports[0].SHA256, reports[1].SHA256 = checksum, checksum
		node.reportServices(t, instance.ID, reports...)
	}

	// Before the download, the node reports no checksum.
	reportChecksumOfBoth("")
	fixture.Equal(t, "checksum before the download", "", server.Service(unpinned.ID).SHA256)

	// Neither another checksum nor a missing one replaces the first.
	for _, reported := range []string{firstChecksum, laterChecksum, ""} {
		reportChecksumOfBoth(reported)
		fixture.Equal(t, "unpinned, after a report of "+reported, firstChecksum, server.Service(unpinned.ID).SHA256)
		fixture.Equal(t, "pinned, after a report of "+reported, firstChecksum, server.Service(pinned.ID).SHA256)
	}
	fixture.Equal(t, "checksum for the node", firstChecksum, node.fetchOnlyAssignment(t).Services[0].SHA256)

	// Repeating the stored checksum commits nothing.
	revision := server.Insight.ServerInfo().Revision
	reportChecksumOfBoth(firstChecksum)
	fixture.Equal(t, "revision after a repeated report", revision, server.Insight.ServerInfo().Revision)
}

// A reported checksum would be stored for good, so the server refuses a malformed one.
func TestArtifact_RefusesAReportWithAMalformedChecksum(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	input := webServiceIn(instance)
	input.DeployURL = "http://h/app"
	report := healthyReport(deployService(t, server, input))
	report.SHA256 = "x"

	err := node.trySendReport(server.Fleet.DesiredRevision(node.Node),
		instanceReport{ID: instance.ID, Status: model.Running, Services: []serviceReport{report}})

	fixture.WantCode(t, err, model.Invalid)
	fixture.WantText(t, err, "not a SHA-256 checksum")
}
