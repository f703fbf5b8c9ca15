package stack

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/model"
)

// upStyle has the differences between `muster up` and `muster compose up`. Each field is a row of the table in
// docs/reference/docker.md.
type upStyle struct {
	alwaysWaits       bool // for the rollout. Only --wait also waits for the verdict
	buildsOnlyMissing bool
	repeatsCompleted  bool
	// migrations is the mode for services without one. It is empty for a command that stops no service.
	migrations model.MigrationMode
	// readsAsCompose has Docker Compose's rules for the files, such as for an environment variable without a value.
	readsAsCompose bool
}

func musterStyle() upStyle { return upStyle{migrations: model.MigrationsBeside} }

func composeStyle() upStyle {
	return upStyle{
		alwaysWaits:       true,
		buildsOnlyMissing: true,
		repeatsCompleted:  true,
		migrations:        model.MigrationsStop,
		readsAsCompose:    true,
	}
}

// rolloutView shows a rollout and its result in the format of one command.
type rolloutView interface {
	// awaitRollout returns when the selected services have started. It explains a failure.
	awaitRollout(ctx context.Context) error
	// findAddresses calls awaitHosts for the services that run.
	findAddresses(ctx context.Context)
	printResult() error
}

// runSteps builds, plans, applies, waits and reports.
func (u *up) runSteps(ctx context.Context, view rolloutView) error {
	if err := u.deploy(ctx, u.prepareImages); err != nil || u.flags.plan || u.flags.rehearsal.only {
		return err
	}
	if !u.style.alwaysWaits && !u.flags.wait.Wanted {
		return u.announceRollout()
	}
	deadline := time.Now().Add(u.flags.wait.Timeout)
	err := view.awaitRollout(ctx)
	u.printStartBackup()
	if err != nil {
		return err
	}
	outage := u.awaitVerdict(ctx, deadline)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	view.findAddresses(ctx)
	if outage == nil {
		u.noteVerdict()
		outage = u.checkServedURLs(ctx)
	}
	return errors.Join(outage, u.checkSentFiles(ctx), view.printResult())
}

// checkSentFiles fails if local changes have not arrived.
func (u *up) checkSentFiles(ctx context.Context) error {
	if u.flags.noRecreate {
		return nil
	}
	return u.checkFills(ctx)
}

// announceRollout is the result of a command that does not wait.
func (u *up) announceRollout() error {
	r := &u.result
	if r.Plan.Changed {
		u.endPlan()
	}
	return u.PrintResult(r, func(w io.Writer) {
		if r.Plan.Changed {
			printLine(w, "the server is deploying version %d of %s; see muster ps --project %[2]s --watch",
				r.Plan.Version, r.Project)
		}
	})
}

// endPlan sets a long plan off from what follows.
func (u *up) endPlan() {
	if u.Format == output.AsTable && !u.isBrief() {
		printLine(u.Std.Err, "")
	}
}
