package graph_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

// safeToRepeat has the mutations that need no requestId, by the reason.
func safeToRepeat() map[string]string {
	return map[string]string{
		"it asks for a state, so a repetition changes nothing or is refused": `
			cordonNode uncordonNode drainNode labelNode removeNode forgetNode releaseBrake removeServer
			startInstance stopInstance adoptInstance terminateInstance labelInstance updateInstance
			moveInstance
			startService stopService updateService removeService scaleApp stopApp startApp removeApp pauseRollout resumeRollout
			closeProject openProject allowProject moveProject cancelProjectMove cancelRehearsal
			addHostCertificate removeHostCertificate setConsoleHost setForwarding addAlertTarget removeAlertTarget
			followProject unfollowProject checkProjectTags
			deregister verifyFeed pullImage removeImage pruneImages loginRegistry logoutRegistry
			createVolume acceptVolume removeVolume cancelVolumeJob scheduleVolumeBackups setVolumeBackupTarget
			removeSecret setProjectVariables enableEncryption createJob cancelJob removeJob grantAccessKey revokeAccessKey revokeJoinToken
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

// requestCases has an input without the requestId, and a selection, for each other mutation.
func requestCases() map[string][2]string {
	const volume, job = `name: "shop-data"`, "job { id }"
	return map[string][2]string{
		"launchInstance":        {`type: NANO`, "instance { id }"},
		"restartInstance":       {`id: "box"`, "instance { id generation }"},
		"backUpInstance":        {`id: "dev"`, job},
		"restoreInstance":       {`id: "dev", backup: "4f1c9a02"`, job},
		"cloneInstance":         {`id: "dev", name: "twin"`, "instance { id }"},
		"deployService":         {`name: "b", type: NANO, command: ["serve"]`, "service { id }"},
		"registerService":       {`name: "c", instanceId: "box"`, "service { id }"},
		"restartService":        {`id: "plain"`, "service { id generation }"},
		"deployApp":             {`name: "a", command: ["serve"]`, "release { id }"},
		"restartApp":            {`id: "shop/web"`, "release { id }"},
		"rollbackApp":           {`id: "blog/web"`, "release { id }"},
		"launchOneOff":          {`id: "shop/web"`, "service { id }"},
		"applyProject":          {`name: "p", apps: [{app: {name: "a", command: ["serve"]}}]`, "plan { version }"},
		"applyCompose":          {`name: "p", file: "services: {a: {image: shop, command: serve}}"`, "plan { version }"},
		"rehearseProject":       {`update: {name: "shop", takeOver: true, apps: [{app: {name: "a", command: ["serve"]}}]}`, "rehearsal { id }"},
		"rehearseCompose":       {`update: {name: "shop", takeOver: true, file: "services: {a: {image: shop, command: serve}}"}`, "rehearsal { id }"},
		"applyProjectVariables": {`project: "vars"`, "plan { version }"},
		"rollbackProject":       {`name: "blog", version: 1`, "plan { version }"},
		"removeProject":         {`name: "blog"`, "__typename"},
		"copyProject":           {`name: "shop", as: "try", without: "shop-data"`, "plan { copy { name } }"},
		"stopProject":           {`name: "blog"`, "apps"},
		"startProject":          {`name: "blog"`, "apps"},
		"restartProject":        {`name: "blog"`, "apps"},
		"runJob":                {`name: "shop/report"`, "run { id }"},
		"setSecret":             {`name: "shop/token", generate: true`, "secret { id version } changed apps"},
		"renewHostCertificate":  {`name: "shop.internal"`, "certificate { name }"},
		"createAccessKey":       {`name: "k", role: VIEWER`, "accessKey { id }"},
		"rotateAccessKey":       {`id: "bot"`, "accessKey { id revision }"},
		"createJoinToken":       {`uses: 2`, "joinToken { id }"},
		"setVolumeBackupKey":    {`replace: true`, "key"},
		"backUpProject":         {`name: "shop"`, "jobs { id }"},
		"backUpVolume":          {volume, job},
		"verifyVolumeBackup":    {volume, job},
		"scanVolumeBackups":     {volume, job},
		"restoreVolume":         {volume + `, as: "copy"`, job},
		"importVolume":          {`name: "new"`, job},
	}
}

func TestMutations_AreClassedByRepetition(t *testing.T) {
	api := schema()
	safe := strings.Fields(strings.Join(slices.Collect(maps.Values(safeToRepeat())), " "))
	for _, m := range api.Mutation.Fields {
		takesID := api.Types[m.Arguments[0].Type.Name()].Fields.ForName("requestId") != nil
		_, tested := requestCases()[m.Name]
		tested = tested || strings.HasPrefix(m.Name, "recover") // the simulation repeats these, which need a lost node
		if takesID != tested || takesID == slices.Contains(safe, m.Name) {
			t.Errorf("%s: if a repetition has a second effect, give it a requestId, a case in replayOf and one in "+
				"requestCases; otherwise add it to safeToRepeat", m.Name)
		}
	}
}

func TestRequestID_RepetitionHasNoEffect(t *testing.T) {
	for name, c := range requestCases() {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				s.change(`setVolumeBackupKey(input: {})`)
				s.change(`createAccessKey(input: {name: "bot", role: VIEWER})`)
				s.change(`launchInstance(input: {name: "box", type: NANO})`)
				s.change(fmt.Sprintf(`launchInstance(input: {name: "dev", type: NANO, persistent: true, nodeId: %q})`, s.nodes[0]))
				s.change(`deployService(input: {name: "plain", type: NANO, command: ["serve"]})`)
				s.change(`deployApp(input: {project: "blog", name: "web", env: {A: "b"}})`)
				s.change(`applyProject(input: {name: "vars", apps: {app: {name: "a", command: "serve"}, variableUses: {envFile: true}}})`)
				s.change(`setProjectVariables(input: {project: "vars", variables: {A: "b"}})`)
				s.run(2)
				request := fmt.Sprintf(`mutation { %s(input: {%s, requestId: "r"}) { %s } }`, name, c[0], c[1])
				first := s.read(request)
				synctest.Wait()
				before := s.revision()
				s.want(request, first)
				if first == "" || s.revision() != before {
					t.Errorf("the answer is %q, and its repetition made %d changes", first, s.revision()-before)
				}
			})
		})
	}
}

func TestRequestID_SimultaneousRequestsHaveOneEffect(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				s.want(`mutation { setSecret(input: {name: "a", generate: true, requestId: "r"}) { secret { version } } }`, "1")
			})
		}
		callers.Wait()
	})
}

func TestRequestID_ReturnsTheWaitingJobThatItJoined(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		const backUp = `mutation { backUpVolume(input: {name: "shop-data", requestId: %q}) { job { id } } }`
		s.change(`setVolumeBackupKey(input: {})`)
		s.read(fmt.Sprintf(backUp, "running"))
		waiting := s.read(fmt.Sprintf(backUp, "waiting"))
		s.want(fmt.Sprintf(backUp, "joins"), waiting)
		s.want(fmt.Sprintf(backUp, "joins"), waiting)
	})
}

func TestRequestID_Refusals(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		for _, step := range [][2]string{
			{`launchOneOff(input: {id: "none", requestId: "r"})`, "NOT_FOUND"}, // a failure leaves the id unused
			{`setSecret(input: {name: "a", value: "YQ==", requestId: "r"})`, ""},
			{`setSecret(input: {name: "a", value: "YQ==", generate: false, requestId: "r"})`, ""},
			{`setSecret(input: {name: "a", value: "Yg==", requestId: "r"})`, "CONFLICT"},
			{`setSecret(input: {name: "b", value: "YQ==", requestId: "r"})`, "CONFLICT"},
			{`launchOneOff(input: {id: "shop/web", requestId: "r"})`, "CONFLICT"},
			{`launchOneOff(input: {id: "shop/web", requestId: "` + strings.Repeat("r", 129) + `"})`, "INVALID"},
		} {
			var code any = ""
			out := s.ask(t, "mutation { "+step[0]+" { revision } }", nil)
			if len(out.Errors) > 0 {
				code = out.Errors[0].Extensions["code"]
			}
			if code != step[1] {
				t.Errorf("%s: %+v, want %q", step[0], out.Errors, step[1])
			}
		}
	})
}
