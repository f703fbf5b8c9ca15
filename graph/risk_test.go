package graph_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/vektah/gqlparser/v2/ast"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/model"
)

// riskyMutations has a request for each mutation that can cause a risk. CONSENT stands for the field acknowledge.
func riskyMutations() map[string]string {
	const (
		project = `{name: "shop", apps: [{app: {name: "web", command: ["serve"]}}], CONSENT}`
		compose = `{name: "shop", file: "services: {web: {image: minimal, command: serve}}", CONSENT}`
	)
	return map[string]string{
		"deployApp":       `{name: "web", command: ["serve"], CONSENT}`,
		"scaleApp":        `{id: "web", replicas: 2, CONSENT}`,
		"rollbackApp":     `{id: "web", CONSENT}`,
		"removeApp":       `{id: "web", CONSENT}`,
		"applyProject":    project,
		"applyCompose":    compose,
		"rehearseProject": `{update: ` + project + `}`,
		"rehearseCompose": `{update: ` + compose + `}`,
		"rollbackProject": `{name: "shop", CONSENT}`,
		"removeProject":   `{name: "shop", CONSENT}`,
		"removeNode":      `{id: "n1", CONSENT}`,
		"forgetNode":      `{id: "n1", CONSENT}`,
		"setMaintenance":  `{selector: {team: "shop"}, CONSENT}`,
		"removeServices":  `{selector: {team: "shop"}, CONSENT}`,
		"launchInstance":  `{name: "dev", type: NANO, CONSENT}`,
		"updateInstance":  `{id: "dev", CONSENT}`,
		"cancelOperation": `{id: "rollout/web", CONSENT}`,
		"revokeAccessKey": `{id: "k-9", CONSENT}`,

		"applyProjectVariables": `{project: "shop", CONSENT}`,
	}
}

// harmlessMutations lists the other mutations, by the reason why they cause no risk.
func harmlessMutations() map[string]string {
	return map[string]string{
		"it is the report of an agent or of a check": `registerNode heartbeat reportInstances joinNode
			answerAgentRequest reportPaths reportDirectory reportIngress renewCertificate reportCheck`,
		"it changes no mount, writer or domain of an app": `cordonNode uncordonNode labelNode labelInstance verifyFeed
			releaseBrake addAlertTarget testAlertTarget silenceAlerts restartApp startApp pauseRollout resumeRollout
			startProject restartProject setProjectVariables pullImage loginRegistry createVolume
			setUpBackups backUpVolume backUpProject backUpInstance verifyVolumeBackup scanVolumeBackups setSecret
			enableEncryption addHostCertificate renewHostCertificate createAccessKey createJoinToken createSignIn
			startInstance restartInstance startService restartService`,
		"its name says what ends, opens or is replaced": `stopInstance terminateInstance stopService removeService
			register deregister registerService updateService removeAlertTarget removeServer stopApp
			stopProject cancelJob removeJob closeProject openProject allowProject isolateProject setForwarding
			cancelProjectMove cancelRehearsal unfollowProject removeImage pruneImages logoutRegistry importVolume
			acceptVolume removeVolume cancelVolumeJob scheduleVolumeBackups pruneBackups setVolumeBackupTarget
			setVolumeBackupKey revealVolumeBackupKey removeSecret removeHostCertificate setConsoleHost grantAccessKey
			rotateAccessKey revokeJoinToken rotateCertificateAuthority`,
		"instances, jobs and one-offs mount the volume of an app to work on its data, and get a warning": `deployService
			adoptInstance launchOneOff createJob runJob`,
		"it moves or copies workloads together with their data": `drainNode moveInstance moveProject cloneInstance
			copyProject`,
		"it restores data on request, and has a confirmation of its own": `recoverNode recoverInstance recoverApp
			recoverProject restoreInstance restoreVolume retryRecovery`,
		"the automatic update that it starts stops at any risk": `followProject checkProjectTags`,
	}
}

// Whoever adds a mutation has to decide whether it can cause a risk. Exactly the risky ones take acknowledge.
func TestRisks_EveryMutationIsRiskyOrHarmless(t *testing.T) {
	schema := graph.NewSchema(nil).Schema()
	var harmless []string
	for _, names := range harmlessMutations() {
		harmless = append(harmless, strings.Fields(names)...)
	}

	for _, mutation := range schema.Mutation.Fields {
		_, isRisky := riskyMutations()[mutation.Name]
		if isRisky == slices.Contains(harmless, mutation.Name) {
			t.Errorf("%s must be either in riskyMutations or in harmlessMutations", mutation.Name)
		}
		if got := takesAcknowledge(schema, mutation); got != isRisky {
			t.Errorf("%s takes acknowledge: %t, want %t", mutation.Name, got, isRisky)
		}
	}
	for _, name := range harmless {
		if schema.Mutation.Fields.ForName(name) == nil {
			t.Errorf("harmlessMutations lists %s, which the schema lacks", name)
		}
	}
}

// takesAcknowledge reports whether the input of a mutation has that field, or the update in that input does.
func takesAcknowledge(schema *ast.Schema, mutation *ast.FieldDefinition) bool {
	argument := mutation.Arguments.ForName("input")
	if argument == nil {
		return false
	}
	input := schema.Types[argument.Type.Name()]
	if update := input.Fields.ForName("update"); update != nil {
		input = schema.Types[update.Type.Name()]
	}
	return input.Fields.ForName(model.AcknowledgeField) != nil
}

// A misspelt code would accept nothing, and nobody would notice before the risk occurs.
func TestRisks_AnUnknownCodeIsInvalid(t *testing.T) {
	api := newAPI(t)
	registerNodeForProjects(t, api)
	api.mustMutate(t, `deployApp(input: {name: "web", command: ["serve"]})`)
	api.mustMutate(t, `applyProject(input: {name: "shop", apps: [{app: {name: "web", command: ["serve"]}}]})`)
	for name, input := range riskyMutations() {
		t.Run(name, func(t *testing.T) {
			input := strings.Replace(input, "CONSENT", `acknowledge: ["VOLUME_SHAERD"]`, 1)

			got := api.execute(t, "mutation { "+name+"(input: "+input+") { __typename } }", nil)

			wantContains(t, wantErrorCode(t, got, model.Invalid).Message, `"VOLUME_SHAERD" is not the code of a risk`)
		})
	}
}

// One error lists all risks of a request. The consent to a part of them is refused with the rest.
func TestRisks_OneErrorListsThemAll(t *testing.T) {
	api := newAPI(t)
	registerNodeForProjects(t, api)
	const file = `
services:
  db: {image: minimal, command: serve, scale: 2, volumes: ["rows:/rows", "logs:/logs"]}
volumes: {rows: {}, logs: {}}`
	apply := func(acknowledge ...any) answer {
		return api.execute(t, `mutation($file: String!, $acknowledge: [String!]) {
			applyCompose(input: {name: "shop", file: $file, acknowledge: $acknowledge}) { revision }
		}`, map[string]any{"file": file, "acknowledge": acknowledge})
	}
	risksIn := func(got answer) (names []string) {
		refusal := wantErrorCode(t, got, model.Conflict)
		wantEqual(t, "the field", any("acknowledge"), refusal.Extensions["field"])
		for _, risk := range refusal.Extensions["risks"].([]any) {
			names = append(names, risk.(map[string]any)["risk"].(string))
		}
		return slices.Sorted(slices.Values(names))
	}

	wantEqual(t, "the risks", []string{"VOLUME_SHARED:shop.logs", "VOLUME_SHARED:shop.rows"}, risksIn(apply()))
	wantEqual(t, "the remaining risks", []string{"VOLUME_SHARED:shop.logs"}, risksIn(apply("VOLUME_SHARED:shop.rows")))
	wantEqual(t, "the errors with the bare code", 0, len(apply("VOLUME_SHARED").Errors))
}

// registerNodeForProjects registers the node n1, whose agent has all features.
func registerNodeForProjects(t *testing.T, api *api) {
	t.Helper()
	api.mustExecuteWith(t, `mutation($features: [String!]) {
		registerNode(input: {
			id: "n1", hostname: "h", addr: "192.0.2.7", port: 8080, cpuCount: 8, memoryMb: 16384, incarnation: 1,
			images: ["minimal"], features: $features
		}) { node { uid } }
	}`, map[string]any{"features": model.Features()})
}
