package describe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/client/operations"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// PrintJobOutcome prints what a job has achieved for each volume.
func PrintJobOutcome(ctx context.Context, w io.Writer, api *client.Client, j *model.VolumeJob) {
	for _, o := range j.Volumes {
		switch {
		case j.Kind == model.BackupJob && o.Backup != "":
			_, _ = fmt.Fprintf(w, "%s: backup %s, as of %s%s\n",
				o.Name, o.Backup, output.FormatOptionalTime(o.DataAt), pauseText(j))
		case j.Status != model.JobSucceeded:
		case j.Kind == model.VerifyJob:
			_, _ = fmt.Fprintf(w, "%s: %s\n", o.Name, testedText(ctx, api, j, o))
		case j.Kind == model.ImportJob:
			_, _ = fmt.Fprintf(w, "%s: imported on %s\n", o.As, j.Node)
			printKept(ctx, w, api, o)
		case j.Kind == model.RestoreJob:
			_, _ = fmt.Fprintf(w, "%s: restored on %s from backup %s; the data is as of %s, %s ago\n",
				o.As, j.Node, o.Backup, output.FormatOptionalTime(o.DataAt), phrase.Ago(time.Now(), *o.DataAt))
			printKept(ctx, w, api, o)
		}
		if o.Caution != "" && (j.Status == model.JobSucceeded || j.Kind == model.BackupJob) {
			_, _ = fmt.Fprintf(w, "%s: %s\n", cmp.Or(o.As, o.Name), output.OneLine(o.Caution))
		}
	}
}

// testedText returns the result of a successful test restore for one volume, whose app may have passed while another
// one of its project has not.
func testedText(ctx context.Context, api *client.Client, j *model.VolumeJob, o model.JobVolume) string {
	took := j.EndedAt.Sub(*j.StartedAt)
	if j.StatusReason != "" {
		record, _ := api.VolumeRecord(ctx, o.Name) // without it, the job's result stands
		if record != nil && record.Verification != nil && record.Verification.Checked {
			return restorableText(o.DataAt, took, true, "") + " (in its project: " + output.OneLine(j.StatusReason) + ")"
		}
	}
	return restorableText(o.DataAt, took, j.AppID != "", j.StatusReason)
}

func pauseText(j *model.VolumeJob) string {
	if j.Paused == 0 {
		return ""
	}
	unit := 100 * time.Millisecond
	if j.Paused < time.Second {
		unit = time.Millisecond
	}
	return "; writers were paused for " + j.Paused.Round(unit).String()
}

// printKept names the volumes that a restore has replaced.
func printKept(ctx context.Context, w io.Writer, api *client.Client, o model.JobVolume) {
	record, _ := api.VolumeRecord(ctx, o.As) // list-backups names them too
	if record == nil {
		return
	}
	for _, kept := range record.Kept {
		if kept.Name == o.KeptAs {
			_, _ = fmt.Fprintf(w, "%s: the previous volume on %s is kept as %s\n", o.As, kept.Node, kept.Name)
		}
	}
}

// WithTextDurations returns a value whose durations are text, as in the API.
func WithTextDurations(value any) json.Marshaler { return asInAPI{value} }

type asInAPI struct{ value any }

func (v asInAPI) MarshalJSON() ([]byte, error) { return operations.Marshal(v.value) }

// PrintJobOutcomes prints the outcome of each job that has ended, and the present step of the others.
func PrintJobOutcomes(ctx context.Context, w io.Writer, api *client.Client, jobs []model.VolumeJob) {
	for _, j := range jobs {
		if j.Ended() {
			PrintJobOutcome(ctx, w, api, &j)
		} else {
			_, _ = fmt.Fprintf(w, "%s on %s: %s\n", j.ID, j.Node, output.OneLine(j.StatusReason))
		}
	}
}
