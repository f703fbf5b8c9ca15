package explain

import (
	"fmt"
	"time"

	"github.com/muster-cloud/muster/internal/text/lazy"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// terminalCode matches the colours and cursor movements in the console of systemd.
var terminalCode = lazy.Regexp(`\x1b(\[[0-9;?]*[A-Za-z]|M)|\r`)

// explainBoot explains an instance whose systemd has not completed the boot.
func (w Answer) explainBoot(i *model.Instance) {
	w.AddReason("systemd is booting; muster exec, cp and logs work meanwhile")
	w.Advise(model.Remedy{
		Title:   "See what it waits for",
		Text:    "see what it waits for: %s",
		Command: "muster exec " + string(i.ID) + " -- systemctl list-jobs",
	})
	if w.Severity.IsProblem() && i.OwnerPath() == "" {
		w.adviseRescue(i)
	}
}

// explainCrashLoop adds nothing for an instance that is in none.
func (w Answer) explainCrashLoop(i *model.Instance) {
	awaitsRestart := i.SettlesAfter > 0 && i.RestartAt != nil
	if !awaitsRestart && !state.KeepsCrashing(i) {
		return
	}
	w.AddReason("it keeps crashing: it was restarted %s, and counts as well again after it has run for %s",
		phrase.Counted(i.Restarts, "time"), phrase.Span(i.SettlesAfter))
	if !awaitsRestart {
		w.output("read its output: %s", string(i.ID))
	}
}

// mayHaveABrokenDisk reports whether an instance that is no replica fails after its first generation.
func mayHaveABrokenDisk(i *model.Instance) bool {
	fails := state.InstanceSeverity(i).IsProblem() && !i.ReasonCode().LacksMemory()
	return fails && i.Generation > 1 && i.OwnerPath() == ""
}

func (w Answer) adviseRescue(i *model.Instance) {
	w.Advise(model.Remedy{
		Title:   "Rescue " + i.Name,
		Text:    "to repair its disk, start it without its init or command: %s",
		Command: "muster instance rescue " + string(i.ID),
	})
}

// explainRescue adds nothing for an instance that was started normally.
func (w Answer) explainRescue(i *model.Instance) {
	if !i.Rescue {
		return
	}
	w.AddReason("instance %s is in rescue mode: its init, command and services do not run", i.ID)
	w.Advise(model.Remedy{
		Title:    "Restart " + i.Name,
		Text:     "after the repair, start it normally: %s",
		Command:  "muster instance restart " + string(i.ID),
		Mutation: Mutation("restartInstance", "id", i.ID),
	})
}

func (w Answer) adviseLongerGrace(i *model.Instance) {
	grace := 5 * time.Minute
	if i.StopGrace != nil {
		grace = min(max(grace, 2**i.StopGrace), model.MaxStopGrace)
	}
	w.Advise(model.Remedy{
		Title:   "Give it more time to stop",
		Text:    "give it more time to stop: %s",
		Command: fmt.Sprintf("muster instance update %s --stop-grace %.0fm", i.ID, grace.Minutes()),
	})
}
