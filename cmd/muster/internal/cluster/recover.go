//go:build linux && !client

package cluster

import (
	"cmp"
	"context"
	"path"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/muster-cloud/muster/cmd/muster/internal/kit"
	"github.com/muster-cloud/muster/cmd/muster/internal/nodeimage"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

const backupRecoverLong = `Bring a cluster back on this blank machine, from its backup destination. The
command asks for the key, or reads it from standard input, and shows what it has found.
It then restores the server, starts its unit and the agent's, and waits for volumes and
apps. After an interruption, run it again. It exits with 1 if something has not come back.

All previous machines are given up. If some still run, use muster backup restore instead.

From another computer, muster init USER@HOST --recover DESTINATION installs muster and
runs this. The machine needs restic. A bucket needs AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY.`

const backupRecoverExamples = `  muster backup recover /mnt/backups/muster
  muster backup recover /mnt/backups/muster --drill <key.txt`

// recovery is one run of `muster backup recover`.
type recovery struct {
	cli                *kit.CLI
	machine            blankMachine
	from               string
	drill, yes, detach bool
	onlyPlan           bool

	place  backup.Target
	target model.SetVolumeBackupTargetInput
}

func backupRecoverCommand(cli *kit.CLI) *cobra.Command {
	r := &recovery{cli: cli}
	c := &cobra.Command{
		Use: "recover DESTINATION", Short: "Bring the whole cluster back on a blank machine",
		Long: backupRecoverLong, Example: backupRecoverExamples,
		Args:        kit.ExactArgs(1, "the destination that muster backup setup has printed"),
		Annotations: kit.UsesOnly("output", "acknowledge"),
		RunE:        func(c *cobra.Command, args []string) error { return r.run(c.Context(), args[0]) },
	}
	f := c.Flags()
	f.BoolVar(&r.drill, "drill", false,
		"practise beside the running cluster: only read the destination, and isolate all apps")
	f.StringVar(&r.from, "from", "",
		"`NAME` of the server's backup, from muster backup list; default: the newest of the last server")
	f.BoolVarP(&r.yes, "yes", "y", false, "don't ask whether the previous cluster is gone")
	f.BoolVar(&r.detach, "detach", false, "don't wait for volumes and apps")
	f.BoolVar(&r.onlyPlan, "plan", false, "show and check what would be recovered, and change nothing")
	kit.DeclareSettings(f, func(f *pflag.FlagSet) {
		f.StringVar(&r.machine.dataDir, "data-dir", server.DefaultDataDir,
			"`DIRECTORY` to create for the server; with another one, you start server and agent yourself")
		f.StringVar(&r.machine.stateDir, "state-dir", nodeimage.DefaultStateDir, "`DIRECTORY` that the agent will use")
	})
	return c
}

func (r *recovery) run(ctx context.Context, place string) error {
	if err := r.openPlace(place); err != nil {
		return err
	}
	if err := r.machine.findUnits(ctx); err != nil {
		return err
	}
	order, err := restore.ReadOrder(r.machine.dataDir)
	switch {
	case err != nil:
	case order == nil:
		order, err = r.restoreServer(ctx)
	default:
		err = r.checkResumption(order)
	}
	if err != nil || r.onlyPlan {
		return err
	}
	return r.followServer(ctx, order)
}

func (r *recovery) openPlace(place string) (err error) {
	if r.target, err = describePlace(r.cli, place); err != nil {
		return err
	}
	if r.place, err = backup.OpenTarget(r.target.Place); err == nil && r.isDirectory() {
		r.target.Place = r.place.String()
	}
	return err
}

func (r *recovery) isDirectory() bool { return filepath.IsAbs(r.place.String()) }

// checkResumption refuses to continue another recovery than the requested one.
func (r *recovery) checkResumption(order *inventory.Recovery) error {
	switch {
	case order.Drill && !r.drill:
		return model.Errorf(model.Conflict, "this machine has a drill, which cannot become the real cluster: "+
			"add --drill to continue it, or %s", clearMachine)
	case order.Drill != r.drill || order.Place != r.place.String() || r.from != "" && path.Base(r.from) != order.Backup:
		return model.Errorf(model.Conflict, "this machine already has a cluster, from %s at %s: %s",
			order.Backup, order.Place, clearMachine)
	}
	r.cli.Notify("Continuing the recovery that began at %s. Nothing that is back is restored again.",
		output.FormatTime(order.BeganAt))
	return nil
}

// restoreServer changes nothing until all checks have passed and the plan is accepted.
func (r *recovery) restoreServer(ctx context.Context) (*inventory.Recovery, error) {
	if err := r.machine.checkBlank(); err != nil {
		return nil, err
	}
	p, err := r.makePlan(ctx)
	if err != nil {
		return nil, err
	}
	r.printPlan(p)
	if err := cmp.Or(r.machine.checkFits(p.Content), r.machine.checkPlace(r.place.String(), r.drill)); err != nil {
		return nil, err
	}
	if err := r.confirmPlan(ctx, p); err != nil || r.onlyPlan {
		return nil, err
	}
	meter := startMeter(ctx, r.cli, "restoring the server, its images and files", "read")
	defer meter.Stop()
	err = restore.Recover(ctx, r.machine.dataDir, restore.Recovery{
		Place:          r.place,
		Target:         r.target,
		Backup:         p.Name,
		Key:            p.key,
		Drill:          r.drill,
		Settings:       p.settings,
		Progress:       meter,
		PrepareMachine: func() error { return r.machine.prepareUnits(ctx, r.place.String(), p.settings, r.drill) },
	})
	if err != nil {
		return nil, err
	}
	return restore.ReadOrder(r.machine.dataDir)
}
