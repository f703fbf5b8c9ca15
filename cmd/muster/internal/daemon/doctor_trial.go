package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/agent/nspawn"
	"github.com/muster-cloud/muster/cmd/muster/internal/doctor"
	"github.com/muster-cloud/muster/cmd/muster/internal/launchcheck"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/sys/distro"
)

// withTrial adds the result of a throwaway instance to the findings, after those of its requirements.
func withTrial(ctx context.Context, findings []doctor.Finding, facts doctor.Facts, o nspawn.Options) []doctor.Finding {
	at := 1 + slices.IndexFunc(findings, func(f doctor.Finding) bool { return f.Check == "disk limits" })
	trial := doctor.Finding{Check: "instance", Level: doctor.Warn}
	switch {
	case !facts.Root:
		trial.Text = "not checked, it needs root; run muster doctor as root"
	case doctor.Failed(findings[:at]):
		trial.Text = "not checked: first repair what has failed above"
	default:
		trial.Level, trial.Text = judgeTrial(launchcheck.Try(ctx, o))
	}
	if trial.Level != doctor.OK {
		return slices.Insert(findings, at, trial)
	}
	trials := []doctor.Finding{trial, judgeUserNamespace(launchcheck.TryUserNamespace(ctx, o))}
	if launchcheck.HasAppArmor() {
		trials = append(trials, judgeAppArmor(launchcheck.ReadAppArmorLabel(ctx, o)))
	}
	return slices.Insert(findings, at, trials...)
}

// judgeUserNamespace only warns, because instances without one still run.
func judgeUserNamespace(err error) doctor.Finding {
	const check = "user namespace"
	if err != nil {
		return doctor.Finding{Check: check, Level: doctor.Warn, Text: output.OneLine(err.Error())}
	}
	return doctor.Finding{Check: check, Level: doctor.OK, Text: "a throwaway instance ran with a user namespace"}
}

func judgeTrial(err error) (doctor.Level, string) {
	if err == nil {
		return doctor.OK, fmt.Sprintf("a throwaway instance ran, limited to %d%% of a core and %d MiB",
			launchcheck.CPUPercent, launchcheck.MemoryMB)
	}
	obstacle, found := errors.AsType[*launchcheck.Obstacle](err)
	if !found || errors.Is(err, launchcheck.ErrSharedCgroup) { // the agent's cgroup is not that of this command
		return doctor.Warn, "not checked: " + output.OneLine(err.Error())
	}
	return doctor.Fail, obstacle.Error()
}

// judgeAppArmor judges the label of a throwaway container. AppArmor attaches the machine's profiles by path to what an
// unconfined program executes, also if "unconfined" is only a part of the label.
func judgeAppArmor(label string, err error) doctor.Finding {
	const effect = ", so this machine's profiles confine programs of images that have the same path, such as mosquitto; "
	found := doctor.Finding{Check: "apparmor", Level: doctor.Warn}
	profiles, _, _ := strings.Cut(label, " (")
	switch {
	case err != nil:
		found.Text = "not checked: " + output.OneLine(err.Error())
	case profiles == "unconfined":
		found.Text = "a throwaway container got no profile" + effect + "muster needs apparmor_parser: " +
			distro.Install("apparmor")
	case strings.Contains(profiles, "unconfined"):
		found.Text = "a throwaway container got the label " + profiles + effect + "let the agent keep " +
			"CAP_MAC_OVERRIDE, or run sysctl kernel.apparmor_restrict_unprivileged_unconfined=0"
	default:
		found.Level = doctor.OK
		found.Text = "a throwaway container got the label " + profiles
	}
	return found
}
