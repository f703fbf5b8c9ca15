package simulation_test

import (
	"fmt"
	"slices"
	"strings"
)

// operation is something that a script can do: a request of the person, or a fault.
type operation struct {
	name   string
	weight int // how often it is drawn
	run    func(w *world, p *project, variant string)
	// mutations are those that it sends, variants its forms, and steps the activities that it starts, as KIND:STEP.
	mutations, variants, steps string
}

const (
	machineVariants  = "home home next any" // home has the volume of the database
	recoveryVariants = "project app node oldest"
	updateSteps      = "update:BACKING_UP update:MIGRATING update:MIGRATING update:STARTING update:STARTING"
	undoSteps        = "undo:DOWNLOADING undo:STOPPING undo:SWITCHING undo:SWITCHING"
	restoreSteps     = "restore:FETCH restore:WAITING restore:RENAME"
	moveSteps        = "move:COPYING move:STOPPING move:COPYING_REST move:SWITCHING move:STARTING"
	rehearsalSteps   = "rehearsal:COPYING rehearsal:CONTROL rehearsal:TRYING rehearsal:REMOVING"
)

const (
	accessMutations   = "openProject closeProject allowProject isolateProject"
	instanceMutations = "launchInstance startInstance stopInstance restartInstance updateInstance terminateInstance"
	serviceMutations  = "deployService startService stopService restartService removeService"
	appMutations      = "deployApp scaleApp rollbackApp restartApp pauseRollout resumeRollout stopApp startApp removeApp"
)

// projectOperations are the requests about projects. To add one, add a row, its function, its expectation and a
// routine.
func projectOperations() []operation {
	updates := strings.Join(updateVariants(), " ")
	return []operation{
		{"up", 10, (*world).up, "applyProject setSecret pullImage", updates, updateSteps},
		{"rollback", 3, (*world).rollBack, "rollbackProject", "", "update:STARTING"},
		{"undo", 6, (*world).undo, "rollbackProject", "default default oldest", undoSteps},
		{"stop", 2, (*world).stopProject, "stopProject", "", "stop:STOPPING"},
		{"start", 3, (*world).startProject, "startProject", "", ""},
		{"restart", 2, (*world).restartProject, "restartProject", "", "update:STARTING"},
		{"down", 1, (*world).down, "removeProject", "keep volumes", "down:REMOVING"},
		{"scale", 2, (*world).scale, "scaleApp", "0 1 2 3", ""},
		{"second-writer", 2, (*world).addSecondWriter, "scaleApp applyProject deployApp", secondWriterVariants, ""},
		{"app", 3, (*world).changeApp, "stopApp startApp restartApp rollbackApp", "stop start restart rollback", ""},
		{"secret", 5, (*world).setSecret, "setSecret", "", "update:STARTING"},
		{"variable", 2, (*world).applyVariable, "setProjectVariables applyProjectVariables", "new again", updateSteps},
		{"remove-secret", 1, (*world).removeSecret, "removeSecret", "", ""},
		{"host", 1, (*world).addHost, "deployApp", "", ""},
		{"access", 1, (*world).setAccess, accessMutations, "open allow close release", ""},
		{"job", 3, (*world).job, "createJob runJob cancelJob removeJob", "run run run cancel remove", "run:RUNNING"},
		{"backup", 4, (*world).backUp, "backUpProject backUpVolume", "project volume", "backup:BACKUP"},
		{"schedule", 1, (*world).scheduleBackups, "scheduleVolumeBackups", "2m 0s", ""},
		{"restore", 6, (*world).restore, "restoreVolume", "newest newest oldest idle beside", restoreSteps},
		{"verify", 2, (*world).verifyBackup, "verifyVolumeBackup", "", "verify:FETCH verify:WAITING"},
		{"scan", 1, (*world).scanBackups, "scanVolumeBackups", "", ""},
		{"remove-volume", 1, (*world).removeVolumes, "removeVolume", "kept live", ""},
		{"recover", 2, (*world).recover, "recoverProject recoverApp recoverNode", recoveryVariants, restoreSteps},
		{"recover-serving", 0, (*world).recoverServing, "recoverProject", "refused confirmed returns", ""},
		{"renew", 2, (*world).renew, "applyProject", "", updateSteps},
		{"move", 6, (*world).move, "moveProject", "next next any", moveSteps},
		{"copy", 2, (*world).copy, "copyProject removeProject", "create create oldest remove", "copy:RESTORING"},
		{"rehearse", 4, (*world).rehearse, "rehearseProject", "good only bad-web bad-migration", rehearsalSteps},
		{"follow", 1, (*world).follow, "followProject unfollowProject", "on off", ""},
		{"new-tag", 2, (*world).moveTag, "checkProjectTags", "good good broken", "follow:REHEARSING follow:UPDATING"},
		{"prune", 1, (*world).pruneImages, "pruneImages", "", ""},
		{"cancel", 3, (*world).cancel, "cancelVolumeJob cancelProjectMove cancelRehearsal", "", ""},
		{"cancel-operation", 3, (*world).cancelOperation, "cancelOperation", "", ""},
		{"in-place", 6, (*world).changeWiki, inPlaceMutations, inPlaceVariants, ""},
		{"portal", 12, (*world).changePortal, portalMutations, portalVariants, ""},
	}
}

// nodeOperations are the requests about nodes.
func nodeOperations() []operation {
	return []operation{
		{"cordon", 2, (*world).cordon, "cordonNode", machineVariants, ""},
		{"uncordon", 3, (*world).uncordon, "uncordonNode", machineVariants, ""},
		{"drain", 4, (*world).drain, "drainNode", machineVariants, ""},
		{"drain-data", 3, (*world).drainWithData, "drainNode", machineVariants, moveSteps},
		{"evict", 1, (*world).evict, "drainNode", machineVariants, ""},
		{"remove-node", 1, (*world).removeNode, "removeNode", machineVariants, ""},
		{"forget-node", 1, (*world).forgetNode, "forgetNode", machineVariants, ""},
		{"release-brake", 1, (*world).releaseBrake, "releaseBrake", "", ""},
	}
}

// fleetOperations start an operator, who sends several requests about objects outside of Compose projects.
func fleetOperations() []operation {
	return []operation{
		{"instances", 8, delegate((*operator).changeSomeInstance), instanceMutations, "", ""},
		{"services", 6, delegate((*operator).changeSomeService), serviceMutations, "", ""},
		{"apps", 8, delegate((*operator).changeSomeApp), appMutations, "", ""},
		{"teams", 8, delegate((*operator).actAsTeam), "launchInstance registerService", "", ""},
	}
}

// phases are what the generator puts between the operations.
func phases() []operation {
	return []operation{
		{name: "check", run: func(w *world, _ *project, _ string) { w.check() }},
		{name: "end", run: func(w *world, _ *project, _ string) { w.check() }}, // without the repair and the removal
		{name: "wait", run: func(*world, *project, string) {}},
		{name: "repair", run: func(w *world, _ *project, _ string) { w.repair() }},
	}
}

func allOperations() []operation {
	return slices.Concat(projectOperations(), nodeOperations(), standaloneOperations(), fleetOperations(),
		persistentOperations(), faults(), fleetFaults(), phases())
}

func operationNamed(name string) operation {
	for _, op := range allOperations() {
		if op.name == name {
			return op
		}
	}
	panic(fmt.Sprintf("there is no operation %q", name))
}

func isProjectOperation(name string) bool {
	return slices.ContainsFunc(projectOperations(), func(op operation) bool { return op.name == name })
}
