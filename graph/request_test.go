package graph_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/graph"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

// safeToRepeat returns the mutations that need no requestId. Each key is a reason, and its value a list of names.
func safeToRepeat() map[string]string {
	return map[string]string{
		"it asks for a state, so a repetition changes nothing or is refused": `
			cordonNode uncordonNode drainNode labelNode removeNode forgetNode releaseBrake removeServer
			stopInstance adoptInstance terminateInstance terminateInstances labelInstance updateInstance
			moveInstance
			stopService updateService removeService removeServices scaleApp stopApp startApp removeApp
			pauseRollout resumeRollout endMaintenance
			closeProject openProject allowProject moveProject cancelProjectMove cancelRehearsal
			addHostCertificate removeHostCertificate setConsoleHost setForwarding addAlertTarget removeAlertTarget
			followProject unfollowProject checkProjectTags
			deregister verifyFeed pullImage removeImage pruneImages loginRegistry logoutRegistry
			createVolume acceptVolume removeVolume cancelVolumeJob scheduleVolumeBackups setVolumeBackupTarget
			removeSecret setProjectVariables enableEncryption createJob cancelJob removeJob
			grantAccessKey revokeAccessKey revokeJoinToken
			isolateProject retryRecovery pruneBackups cancelOperation`,
		"it has several commits, and a repetition completes them and backs up again": `setUpBackups`,
		"a repetition renews its time":                     `register reportCheck setMaintenance silenceAlerts`,
		"its pin names the authority to replace":           `rotateCertificateAuthority`,
		"it stores nothing, and its answer is its purpose": `testAlertTarget createSignIn revealVolumeBackupKey`,
		"it is part of the protocol of agents": `
			joinNode registerNode heartbeat renewCertificate reportInstances reportIngress reportDirectory reportPaths
			answerAgentRequest`,
	}
}

// requestCase is a valid request for a mutation that takes a requestId.
type requestCase struct {
	mutation  string
	input     string // the fields of its input, without the requestId
	selection string // of its payload
}

// requestCases returns a case for each mutation that is not safe to repeat.
func requestCases() []requestCase {
	return []requestCase{
		{mutation: "launchInstance", input: `type: NANO`, selection: "instance { id }"},
		{mutation: "startInstance", input: `id: "box"`, selection: "instance { id generation }"},
		{mutation: "restartInstance", input: `id: "box"`, selection: "instance { id generation }"},
		{mutation: "backUpInstance", input: `id: "dev"`, selection: "job { id }"},
		{mutation: "restoreInstance", input: `id: "dev", backup: "4f1c9a02"`, selection: "job { id }"},
		{mutation: "cloneInstance", input: `id: "dev", name: "twin"`, selection: "instance { id }"},
		{mutation: "deployService", input: `name: "b", type: NANO, command: ["serve"]`, selection: "service { id }"},
		{mutation: "registerService", input: `name: "c", instanceId: "box"`, selection: "service { id }"},
		{mutation: "startService", input: `id: "plain"`, selection: "service { id generation }"},
		{mutation: "restartService", input: `id: "plain"`, selection: "service { id generation }"},
		{mutation: "deployApp", input: `name: "a", command: ["serve"]`, selection: "release { id }"},
		{mutation: "restartApp", input: `id: "shop/web"`, selection: "release { id }"},
		{mutation: "rollbackApp", input: `id: "blog/web"`, selection: "release { id }"},
		{mutation: "launchOneOff", input: `id: "shop/web"`, selection: "service { id }"},
		{
			mutation:  "applyProject",
			input:     `name: "p", apps: [{app: {name: "a", command: ["serve"]}}]`,
			selection: "plan { version }",
		},
		{
			mutation:  "applyCompose",
			input:     `name: "p", file: "services: {a: {image: shop, command: serve}}"`,
			selection: "plan { version }",
		},
		{
			mutation:  "rehearseProject",
			input:     `update: {name: "shop", takeOver: true, apps: [{app: {name: "a", command: ["serve"]}}]}`,
			selection: "rehearsal { id }",
		},
		{
			mutation:  "rehearseCompose",
			input:     `update: {name: "shop", takeOver: true, file: "services: {a: {image: shop, command: serve}}"}`,
			selection: "rehearsal { id }",
		},
		{mutation: "applyProjectVariables", input: `project: "vars"`, selection: "plan { version }"},
		{mutation: "rollbackProject", input: `name: "blog", version: 1`, selection: "plan { version }"},
		{mutation: "removeProject", input: `name: "blog"`, selection: "__typename"},
		{
			mutation:  "copyProject",
			input:     `name: "shop", as: "try", without: "shop-data"`,
			selection: "plan { copy { name } }",
		},
		{mutation: "stopProject", input: `name: "blog"`, selection: "apps"},
		{mutation: "startProject", input: `name: "blog"`, selection: "apps"},
		{mutation: "restartProject", input: `name: "blog"`, selection: "apps"},
		{mutation: "runJob", input: `name: "shop/report"`, selection: "run { id }"},
		{
			mutation:  "setSecret",
			input:     `name: "shop/token", generate: true`,
			selection: "secret { id version } changed apps",
		},
		{mutation: "renewHostCertificate", input: `name: "shop.internal"`, selection: "certificate { name }"},
		{mutation: "createAccessKey", input: `name: "k", role: VIEWER`, selection: "accessKey { id }"},
		{mutation: "rotateAccessKey", input: `id: "bot"`, selection: "accessKey { id revision }"},
		{mutation: "createJoinToken", input: `uses: 2`, selection: "joinToken { id }"},
		{mutation: "setVolumeBackupKey", input: `replace: true`, selection: "key"},
		{mutation: "backUpProject", input: `name: "shop"`, selection: "jobs { id }"},
		{mutation: "backUpVolume", input: `name: "shop-data"`, selection: "job { id }"},
		{mutation: "verifyVolumeBackup", input: `name: "shop-data"`, selection: "job { id }"},
		{mutation: "scanVolumeBackups", input: `name: "shop-data"`, selection: "job { id }"},
		{mutation: "restoreVolume", input: `name: "shop-data", as: "copy"`, selection: "job { id }"},
		{mutation: "importVolume", input: `name: "new"`, selection: "job { id }"},
	}
}

// A client that has lost an answer sends its mutation again. So each mutation either is safe to repeat, or takes a
// requestId and has a case in requestCases. A new mutation fails this test until somebody has decided which applies.
func TestMutations_AreSafeToRepeatOrTakeARequestID(t *testing.T) {
	schema := graph.NewSchema(nil).Schema()
	var safeMutations []string
	for _, names := range safeToRepeat() {
		safeMutations = append(safeMutations, strings.Fields(names)...)
	}

	for _, mutation := range schema.Mutation.Fields {
		input := schema.Types[mutation.Arguments[0].Type.Name()]
		takesRequestID := input.Fields.ForName("requestId") != nil
		isListedAsSafe := slices.Contains(safeMutations, mutation.Name)
		hasCase := slices.ContainsFunc(requestCases(), func(c requestCase) bool { return c.mutation == mutation.Name })
		// The mutations for disaster recovery need a lost node, so the simulation repeats them instead of requestCases.
		isRepeatedInSimulation := strings.HasPrefix(mutation.Name, "recover")
		isTested := hasCase || isRepeatedInSimulation

		switch {
		case !takesRequestID && !isListedAsSafe:
			t.Errorf("%s: if a repetition has a second effect, give it a requestId, a case in replayOf and one in "+
				"requestCases; otherwise add it to safeToRepeat", mutation.Name)
		case takesRequestID && isListedAsSafe:
			t.Errorf("%s takes a requestId: remove it from safeToRepeat", mutation.Name)
		case takesRequestID && !isTested:
			t.Errorf("%s takes a requestId: give it a case in replayOf and one in requestCases", mutation.Name)
		case !takesRequestID && isTested:
			t.Errorf("%s is tested with a requestId, but takes none", mutation.Name)
		}
	}
}

// A mutation that is sent again with the same requestId returns the first answer, and changes nothing.
func TestRequestID_RepetitionHasNoEffect(t *testing.T) {
	tier.Require(t, tier.Full)
	// The cases are the mutations that take a requestId, each with a valid input.
	for _, test := range requestCases() {
		t.Run(test.mutation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The set-up creates all objects that the cases name.
				cluster := newCluster(t)
				cluster.deployExampleProjects(t, "shop", "blog")
				for _, mutation := range []string{
					`setVolumeBackupKey(input: {})`,
					`createAccessKey(input: {name: "bot", role: VIEWER})`,
					`launchInstance(input: {name: "box", type: NANO})`,
					`launchInstance(input: {name: "dev", type: NANO, persistent: true,
						nodeId: "` + string(cluster.nodes[0]) + `"})`,
					`deployService(input: {name: "plain", type: NANO, command: ["serve"]})`,
					`deployApp(input: {project: "blog", name: "web", env: {A: "b"}})`, // a release to roll back
					`applyProject(input: {name: "vars", apps: {app: {name: "a", command: "serve"},
						variableUses: {envFile: true}}})`,
					`setProjectVariables(input: {project: "vars", variables: {A: "b"}})`,
				} {
					cluster.mustMutate(t, mutation)
				}
				cluster.runFor(t, 2*time.Second)
				request := fmt.Sprintf(`mutation { payload: %s(input: {%s, requestId: "r"}) { %s } }`,
					test.mutation, test.input, test.selection)
				firstAnswer := cluster.mustExecute(t, request)
				synctest.Wait() // until the server has committed all that follows from the mutation
				// The revision rises with each change that the server commits.
				revision := cluster.revision()

				secondAnswer := cluster.mustExecute(t, request)

				wantJSON(t, "the second answer", firstAnswer, secondAnswer)
				wantEqual(t, "the revision after the repetition", revision, cluster.revision())
				// Two answers with only nulls and empty texts would be equal without proving anything.
				if isBlank(decodeJSON(t, firstAnswer)) {
					t.Errorf("the answer is %s, want a value to compare", firstAnswer)
				}
			})
		})
	}
}

// A client repeats a start whose answer it has lost. If the program has ended meanwhile, it does not run again. That
// also holds for a start that found the program running, and so changed nothing.
func TestRequestID_RepeatedStartRunsNothingAgain(t *testing.T) {
	for _, kind := range []string{"Instance", "Service"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newCluster(t)
				cluster.mustMutate(t, `deployService(input: {name: "job", type: NANO, command: ["serve"]})`)
				cluster.runFor(t, 2*time.Second)
				start := func(requestID string) string {
					return cluster.mustExecute(t, fmt.Sprintf(
						`mutation { start: start%s(input: {id: "job", requestId: %q}) { it: %s { generation desired } } }`,
						kind, requestID, strings.ToLower(kind)))
				}
				stop := func() {
					cluster.mustMutate(t, "stop"+kind+`(input: {id: "job"})`)
					cluster.runFor(t, 2*time.Second)
				}

				start("while it runs")
				stop()
				wantJSON(t, "the repetition of a start without an effect",
					`{"start": {"it": {"generation": 1, "desired": "STOPPED"}}}`, start("while it runs"))

				wantJSON(t, "a new start", `{"start": {"it": {"generation": 2, "desired": "RUNNING"}}}`, start("new"))
				stop()
				wantJSON(t, "its repetition", `{"start": {"it": {"generation": 2, "desired": "STOPPED"}}}`, start("new"))
			})
		})
	}
}

// isBlank reports whether decoded JSON has no value other than nulls and empty texts.
func isBlank(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return isBlank(slices.Collect(maps.Values(value)))
	case []any:
		return !slices.ContainsFunc(value, func(element any) bool { return !isBlank(element) })
	}
	return value == nil || value == ""
}

// Requests with the same requestId have one effect even if they arrive together. Here, each execution would generate a
// further version of the secret.
func TestRequestID_SimultaneousRequestsHaveOneEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := newAPI(t)
		const generateSecret = `mutation {
			setSecret(input: {name: "token", generate: true, requestId: "r"}) { secret { version } }
		}`

		answers := make([]string, 20)
		var callers sync.WaitGroup
		for index := range answers {
			callers.Go(func() { answers[index] = api.mustExecute(t, generateSecret) })
		}
		callers.Wait()

		for _, got := range answers {
			wantJSON(t, "the answer", `{"setSecret": {"secret": {"version": 1}}}`, got)
		}
	})
}

// If a backup of a volume is already waiting, a further request creates no job, but returns the waiting one. A
// repetition of that request returns the same job, although the request has changed nothing.
func TestRequestID_ReturnsTheWaitingJobThatItJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t)
		cluster.deployExampleProjects(t, "shop")               // has the volume shop-data
		cluster.mustMutate(t, `setVolumeBackupKey(input: {})`) // backups need a key
		const backUp = `mutation { backUpVolume(input: {name: "shop-data", requestId: %q}) { job { id } } }`
		cluster.mustExecute(t, fmt.Sprintf(backUp, "first"))                // this job runs
		waitingJob := cluster.mustExecute(t, fmt.Sprintf(backUp, "second")) // this one waits for it

		third := cluster.mustExecute(t, fmt.Sprintf(backUp, "third"))
		thirdAgain := cluster.mustExecute(t, fmt.Sprintf(backUp, "third"))

		wantJSON(t, "the job of the third request", waitingJob, third)
		wantJSON(t, "the job of its repetition", waitingJob, thirdAgain)
	})
}

// A requestId belongs to the request that has used it first. Any other request with that id is a conflict.
func TestRequestID_IsRefusedForAnotherRequest(t *testing.T) {
	api := newAPI(t)
	api.mustMutate(t, `setSecret(input: {name: "a", value: "YQ==", requestId: "r"})`)

	for _, test := range []struct{ name, mutation string }{
		{name: "another value", mutation: `setSecret(input: {name: "a", value: "Yg==", requestId: "r"})`},
		{name: "another name", mutation: `setSecret(input: {name: "b", value: "YQ==", requestId: "r"})`},
		{name: "another mutation", mutation: `launchOneOff(input: {id: "web", requestId: "r"})`},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := api.execute(t, "mutation { "+test.mutation+" { revision } }", nil)

			wantErrorCode(t, got, model.Conflict)
		})
	}
}

// A repetition may spell out a field with its zero value. It is still the same request, and no conflict.
func TestRequestID_IgnoresFieldsWithZeroValues(t *testing.T) {
	api := newAPI(t)
	api.mustMutate(t, `setSecret(input: {name: "a", value: "YQ==", requestId: "r"})`)

	got := api.execute(t,
		`mutation { setSecret(input: {name: "a", value: "YQ==", generate: false, requestId: "r"}) { revision } }`, nil)

	wantEqual(t, "the errors", nil, got.Errors)
}

// A request that fails does not use up its requestId, so another request may have the same one.
func TestRequestID_StaysUnusedAfterAFailure(t *testing.T) {
	api := newAPI(t)
	failed := api.execute(t, `mutation { launchOneOff(input: {id: "no-such-app", requestId: "r"}) { revision } }`, nil)
	wantErrorCode(t, failed, model.NotFound)

	got := api.execute(t, `mutation { setSecret(input: {name: "a", value: "YQ==", requestId: "r"}) { revision } }`, nil)

	wantEqual(t, "the errors", nil, got.Errors)
}

// The server stores each requestId, so it limits their length.
func TestRequestID_IsRefusedIfTooLong(t *testing.T) {
	api := newAPI(t)
	tooLong := strings.Repeat("r", model.MaxRequestIDBytes+1)

	got := api.execute(t, `mutation { launchOneOff(input: {id: "web", requestId: "`+tooLong+`"}) { revision } }`, nil)

	wantEqual[any](t, "the invalid field", "requestId", wantErrorCode(t, got, model.Invalid).Extensions["field"])
}
