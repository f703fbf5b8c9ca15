//go:build linux && !client

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/cmd/muster/internal/consent"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/hidden"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/store/restore"
)

// recoveryPlan is the backup that a recovery would use, and the reasons to doubt it.
type recoveryPlan struct {
	restore.Candidate
	choice    *restore.Choice
	key       string
	writtenAt time.Time // of the cluster's newest backup in any line
	successor string    // the place to which the cluster has moved its backups
	hasRival  bool      // another candidate is not merely a predecessor
	settings  string
	omitted   []string // a sentence for each setting that does not fit this machine
}

func (r *recovery) makePlan(ctx context.Context) (*recoveryPlan, error) {
	if !r.isDirectory() && r.target.SecretAccessKey == "" && !strings.Contains(r.target.Place, "credentials=") {
		return nil, exit.UsageError("the bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	all, err := r.listBackups(ctx)
	if err != nil {
		return nil, err
	}
	wanted := slices.DeleteFunc(slices.Clone(all),
		func(b backup.Stored) bool { return r.from != "" && b.Name != path.Base(r.from) })
	if len(wanted) == 0 {
		return nil, model.Errorf(model.NotFound, "%s has no backup %s: see muster backup list", r.place, output.Quote(r.from))
	}
	p := &recoveryPlan{}
	if p.key, err = hidden.ReadBackupKey(ctx, r.cli); err != nil {
		return nil, err
	}
	p.choice, err = restore.Choose(ctx, r.place, wanted, p.key)
	// Generated keys are in upper case. An imported one need not be.
	if upper := strings.ToUpper(p.key); model.CodeOf(err) == model.Invalid && upper != p.key {
		if choice, failed := restore.Choose(ctx, r.place, wanted, upper); failed == nil {
			p.choice, p.key, err = choice, upper, nil
		}
	}
	if err != nil {
		return nil, err
	}
	p.Candidate = p.choice.Candidates[0]
	p.writtenAt = all[slices.IndexFunc(all, func(b backup.Stored) bool { return b.Cluster() == p.Cluster() })].At
	series := backup.Series{Target: backup.Below(r.place, backup.ServerFolder), Cluster: p.Cluster()}
	p.successor = output.OneLine(series.Successor(ctx))
	p.hasRival = slices.ContainsFunc(p.choice.Candidates[1:], func(other restore.Candidate) bool {
		overlaps := func(b backup.Stored) bool { return b.Epoch == p.Epoch && !b.At.After(other.At) }
		return other.Cluster() != p.Cluster() || slices.ContainsFunc(all, overlaps)
	})
	p.settings, p.omitted = adaptSettings(p.Inventory.Settings, r.drill, r.machine.hasUnits)
	return p, nil
}

func (r *recovery) listBackups(ctx context.Context) ([]backup.Stored, error) {
	all, err := backup.ListServers(ctx, r.place)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, model.Errorf(model.NotFound, "%s does not exist: correct the path, or mount its disk", r.place)
	} else if err != nil || len(all) > 0 {
		return all, err
	}
	advice := "give the destination that it has printed, and check that its disk is mounted"
	if single, _ := backup.List(ctx, r.place, ""); path.Base(r.place.String()) == backup.ServerFolder {
		advice = "give the destination without /" + backup.ServerFolder
	} else if len(single) > 0 {
		advice = "for those of --backup-to, such as " + single[0].Name + ", use muster backup restore"
	}
	return nil, model.Errorf(model.NotFound, "%s has no backup from muster backup setup: %s", r.place, advice)
}

func formatMoment(at time.Time) string {
	return output.FormatTime(at) + " (" + phrase.Ago(time.Now(), at) + " ago)"
}

func formatNames(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

func (r *recovery) printPlan(p *recoveryPlan) {
	w, cluster := r.cli.Std.Err, p.Inventory.Cluster
	role := "; this machine replaces them"
	if r.drill {
		role = "; the drill leaves them alone"
	}
	output.PrintFields(w, output.PaintNothing,
		"backup", p.Name,
		"server", "as of "+formatMoment(p.At),
		"machines", formatNames(cluster.Nodes)+role,
		"apps", formatNames(cluster.Apps),
		"domains", formatNames(cluster.Hosts),
		"images, files", phrase.Size(p.Inventory.FilesSize()))
	printVolumes(w, "DATA AS OF, OR NEWER", cluster.Volumes)
	for _, o := range cluster.Volumes {
		if o.Caution != "" {
			r.cli.Notify("warning: the volume %s: %s", o.Name, output.OneLine(o.Caution))
		}
	}
	for _, warning := range slices.Concat(p.choice.Faults, p.Gaps(), p.omitted) {
		r.cli.Notify("warning: %s", warning)
	}
	for _, other := range p.choice.Candidates[1:] {
		who := "a server"
		if slices.Contains(p.Ancestors, other.Epoch) {
			who = "the replaced server"
		} else if slices.Contains(other.Ancestors, p.Epoch) {
			who = "a server that was recovered from this one,"
		}
		r.cli.Notify("warning: %s with the machines %s has also written here, last at %s: --from %s",
			who, formatNames(other.Inventory.Cluster.Nodes), formatMoment(other.At), other.Name)
	}
}

func printVolumes(w io.Writer, heading string, volumes []model.VolumeCoverage) {
	if len(volumes) == 0 {
		return
	}
	t := &output.Table{Whole: []int{0}}
	t.AddRow("VOLUME", "SIZE", heading)
	for _, o := range volumes {
		if o.At == nil {
			t.AddRow(o.Name, "-", "no backup is known")
		} else {
			t.AddRow(o.Name, phrase.Size(o.Size), formatMoment(*o.At))
		}
	}
	_, _ = fmt.Fprintln(w)
	t.Print(w)
	_, _ = fmt.Fprintln(w)
}

// confirmPlan asks about each doubt. --yes does not choose between servers that have run side by side.
func (r *recovery) confirmPlan(ctx context.Context, p *recoveryPlan) error {
	doubt := ""
	if len(p.choice.Faults) > 0 {
		doubt = "the newest backup cannot be used"
	} else if p.successor != "" && r.from == "" {
		doubt = "the cluster has newer backups at " + p.successor
	} else if p.hasRival || len(p.choice.Candidates) > 1 && !r.yes && !r.drill {
		doubt = "several servers have written to this destination"
	}
	if doubt != "" {
		err := r.ask(ctx, doubt, "Use the backup of "+formatMoment(p.At)+"?", "to use the backup above, add --from "+p.Name)
		if err != nil {
			return err
		}
	}
	if r.yes || r.drill || r.onlyPlan {
		return nil
	}
	return r.ask(ctx, "the cluster has written a backup "+phrase.Ago(time.Now(), p.writtenAt)+" ago; if it still "+
		"runs, both would run its jobs and call other services", "Are all its machines gone?",
		"add --drill to practise, or --yes if all its machines are gone")
}

func (r *recovery) ask(ctx context.Context, doubt, question, advice string) error {
	return consent.Require(ctx, r.cli, strings.ToUpper(doubt[:1])+doubt[1:]+".\n"+question,
		model.Errorf(model.Conflict, "nothing was changed, because %s: %s", doubt, advice))
}
