package simulation_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/script"
)

// routines are short scripts in which each request has to succeed. They begin on a project that has just been updated,
// and seeds play them between their rounds of faults. A step waits for the end of the last one, unless it has a moment.
func routines() []string {
	return []string{
		"up new-db; secret; undo default",
		"move next; move next",
		"backup project; backup volume; restore oldest",
		"instance reboot; instance protect; ephemeral",
		"up slow-migration; @update:MIGRATING backup project; up good",
		"up new-image; rollback",
		"move next; @move:COPYING cancel; move next",
		"up good; up good; copy oldest",
		"evict home; check; repair",
		"backup project; backup project; lose home; check; recover oldest; @restore:FETCH return during-download; check",
		"up renamed; rollback",
		"rehearse good",
		"backup project; lose home; check; recover project; return now; check",
		"up bad-web; up bad-migration; undo default", // before the random steps of its seed, which hide the undo point
		"stop; start; restart",
		"up good; copy create; copy remove",
		"instance resize; instance rescue",
		"backup project; recover-serving refused; check",
		"scale 2; secret; variable new",
		"renew",
		"second-writer scale; second-writer up; second-writer deploy",
		"up bad-scaled; up good",
		"drain-data home; check; repair",
		"backup project; lose home; check; recover node; check; repair",
		"up bad-db; rollback",
		"rehearse bad-web; rehearse only",
		"backup project; app stop; restore idle; app start",
		"single-app; external",
		"drain home; uncordon home; cordon next; uncordon next",
		"up good; up no-backup; undo oldest",
		"down keep; up good",
		"backup project; backup project; restore newest; remove-volume kept",
		"register home; register-later home; kill-agent home; job run",
		"new-tag good; prune; app restart",
		"backup project; recover-serving confirmed; check",
		"backup project; recover-serving returns; check",
		"up sick-web; up good",
		"instance power; instance service; instance reconcile",
		"backup project; verify; scan",
		"rehearse good; @rehearsal:CONTROL cancel; up good",
		"host; access open; access close; access allow; in-place up; in-place up",
		"backup project; restore beside; schedule 2m",
		"down volumes; remove-secret; up good",
		"rehearse bad-migration; rehearse good; @rehearsal:CONTROL cancel-operation",
		"remove-node next; check; forget-node next",
		"lose home; check; return now; check",
		"backup project; lose home; check; recover node; @restore:FETCH return during-download; check; repair",
		"backup project; lose home; check; recover app; @restore:RENAME return now; check",
		"follow on",
		"new-tag broken",
		"up slow-migration; @update:MIGRATING up new-db; up good",
		"up slow-migration; @update:MIGRATING up no-backup; up good",
		"up bad-public; up good; portal private; portal bad-public; portal public",
		"portal private; portal bad-public-proxy; portal bad-proxy; portal public-proxy",
		"portal private; portal internal; portal bad-public; portal both-public-proxy; portal bad-public",
		"portal private; portal crash-both-public-proxy; portal both-public-proxy; portal public",
	}
}

func stepsOfRoutine(routine, project string) script.Script {
	var lines []string
	for line := range strings.SplitSeq(routine, "; ") {
		if line[0] != '@' {
			line = "@" + atRest + " " + line
		}
		lines = append(lines, strings.Join(slices.Insert(strings.Fields(line), 2, project), " "))
	}
	steps, err := script.Parse(strings.Join(lines, ";"))
	must(err)
	return steps
}

// demandedSteps counts the steps of a routine that have to succeed, by operation.
func demandedSteps(steps script.Script) map[string]int {
	counts := map[string]int{}
	for k, step := range steps {
		isOverlapped := k+1 < len(steps) && steps[k+1].At != atRest
		hasGoal := expectations()[step.Operation] != nil && step.At == atRest
		if isOverlapped {
			continue
		}
		if hasGoal || strings.HasPrefix(step.Operation, "cancel") || step.Operation == "return" {
			counts[step.Operation]++
		}
	}
	return counts
}

// TestRoutines also fails if the model has not demanded the success of a step.
func TestRoutines(t *testing.T) {
	const twoNodes = 5666 // the seed
	for k, routine := range routines() {
		t.Run(routine, func(t *testing.T) {
			t.Parallel()
			project := projectNames()[k%2]
			if needsBlog(routine) {
				project = "blog"
			}
			steps := stepsOfRoutine("up good; "+routine+"; end", project)
			out := simulate(t, twoNodes, steps)
			for name, count := range demandedSteps(steps) {
				if got := out.counts.of(name, stepSucceeded); got != count {
					t.Errorf("%s has succeeded %d times instead of %d", name, got, count)
				}
			}
		})
	}
}

func TestMutations_HaveARoutine(t *testing.T) {
	demanded := demandedSteps(stepsOfRoutine(strings.Join(routines(), "; "), "shop"))
	for _, op := range slices.Concat(projectOperations(), nodeOperations(), standaloneOperations()) {
		needsFault := op.name == "release-brake"
		if demanded[op.name] == 0 && !needsFault {
			t.Errorf("%s needs an entry in expectations, and a step in routines", op.name)
		}
	}
}
