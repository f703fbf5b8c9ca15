package simulation_test

import (
	"fmt"
	"slices"
)

// invariant is a promise that holds for every script and every order of goroutines.
type invariant string

const (
	requestsSucceed  invariant = "an undisturbed, valid request does its job"
	guardsRefuse     invariant = "a guard refuses what it should"
	writesLast       invariant = "acknowledged writes exist"
	oneWriter        invariant = "no volume has two writers without consent"
	backupsRestore   invariant = "a listed backup restores the data of one moment"
	oneMoment        invariant = "no instance runs on volumes of two moments without a warning"
	migrationsFinish invariant = "no migration is interrupted or repeated unasked"
	operationsEnd    invariant = "every operation ends"
	noInternalError  invariant = "no error is INTERNAL"
	appsServeAgain   invariant = "an app that served serves again without help"
	settingsArrive   invariant = "apps have what was acknowledged"
	nothingIsExposed invariant = "hosts stay protected and copies isolated"
	problemsAreTrue  invariant = "a problem is open exactly if something is wrong"
	remediesWork     invariant = "following a remedy ends its problem"
	mirrorsAgree     invariant = "a watcher's mirror equals a fresh query"
	boardsShowOutage invariant = "what makes the cluster CRITICAL is CRITICAL in queries and on boards"
	nothingIsLeft    invariant = "nothing is left behind"
	// The next two have one exception: muster deploy --host without a release, which applies at once.
	restrictionsStay      invariant = "no stranger reaches a release that its own file did not make public"
	domainsFollowVersions invariant = "visitors reach no release through a domain that its version gave to another app"
	// stateIsSound stands for the checks of the change log, the store, the nodes and the instances.
	stateIsSound invariant = "the state is sound"
)

// finding is a broken invariant.
type finding struct {
	invariant invariant
	project   *project // nil: it concerns none
	// cause is set where the check can tell it. Known failures and shrinking compare it.
	cause string
	text  string
}

func (f finding) String() string {
	if f.cause == "" {
		return fmt.Sprintf("%s: %s", f.invariant, f.text)
	}
	return fmt.Sprintf("%s (%s): %s", f.invariant, f.cause, f.text)
}

func (f finding) isLike(other finding) bool {
	return f.invariant == other.invariant && f.cause == other.cause
}

// finding returns a finding about the project.
func (p *project) finding(broken invariant, format string, args ...any) finding {
	return finding{invariant: broken, project: p, text: fmt.Sprintf(format, args...)}
}

func (f finding) because(cause string) finding {
	f.cause = cause
	return f
}

func (w *world) knownFailureOf(f finding) (known knownFailure, isKnown bool) {
	k := slices.IndexFunc(w.known, func(k knownFailure) bool { return k.invariant == f.invariant && k.cause == f.cause })
	if k < 0 {
		return known, false
	}
	return w.known[k], true
}

// report ends the run with a finding, unless that is a known failure or follows from one.
func (w *world) report(f finding) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f.project != nil && f.project.spoiled {
		return
	}
	if known, isKnown := w.knownFailureOf(f); isKnown {
		w.note("KNOWN FAILURE: %s", f)
		w.outcome.known[f.cause] = true
		if known.spoilsProject {
			f.project.spoiled = true
		}
		return
	}
	w.note("FINDING: %s", f)
	if len(w.outcome.findings) < maxFaults {
		w.outcome.findings = append(w.outcome.findings, f)
	}
}
