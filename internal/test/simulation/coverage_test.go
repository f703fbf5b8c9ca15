package simulation_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/protocol/apischema"
)

// exemptMutations has the mutations that no script sends, by the reason.
func exemptMutations() map[string]string {
	return map[string]string{
		"the agents of the simulation send it themselves": `registerNode heartbeat reportInstances reportIngress`,
		"it needs the network or the sessions of real nodes": `
			answerAgentRequest reportPaths reportDirectory setForwarding importVolume launchOneOff`,
		"it concerns credentials, and the simulation has no transport that checks them": `
			createAccessKey grantAccessKey revokeAccessKey rotateAccessKey createJoinToken revokeJoinToken
			rotateCertificateAuthority createSignIn joinNode renewCertificate loginRegistry logoutRegistry
			revealVolumeBackupKey`,
		"it needs a whole server, with its files, its peers or its feed": `
			setUpBackups retryRecovery setVolumeBackupTarget enableEncryption removeServer register deregister verifyFeed
			pruneBackups`,
		"it concerns certificates or alerts, which no operation waits for": `
			addHostCertificate removeHostCertificate renewHostCertificate setConsoleHost
			addAlertTarget removeAlertTarget testAlertTarget silenceAlerts`,
		"it translates a file, and then does what applyProject or rehearseProject does": `
			applyCompose rehearseCompose`,
		"it changes one record, and starts no work":    `labelNode labelInstance reportCheck createVolume adoptInstance`,
		"pruneImages asks the same index of users":     `removeImage`,
		"each run sends it once, before its script":    `setVolumeBackupKey`,
		"TestVolume_* check it with prepared machines": `acceptVolume`,
	}
}

func TestMutations_AreGeneratedOrExempt(t *testing.T) {
	var sent, exempt []string
	for _, op := range allOperations() {
		sent = append(sent, strings.Fields(op.mutations)...)
	}
	for _, names := range exemptMutations() {
		exempt = append(exempt, strings.Fields(names)...)
	}
	mutations := apischema.Load().Mutation.Fields
	for _, m := range mutations {
		if slices.Contains(sent, m.Name) == slices.Contains(exempt, m.Name) {
			t.Errorf("%s needs either an operation in operation_test.go or a reason in exemptMutations", m.Name)
		}
	}
	for _, name := range slices.Concat(sent, exempt) {
		if mutations.ForName(name) == nil {
			t.Errorf("the schema has no mutation %s", name)
		}
	}
}
