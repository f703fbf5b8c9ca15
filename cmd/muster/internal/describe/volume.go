package describe

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/internal/output"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
)

// BackupInterval returns the time between scheduled backups, or "" if there is no schedule.
func BackupInterval(every time.Duration) string {
	if every == 0 {
		return ""
	}
	return output.FormatDuration(every)
}

// PrintVolumeRecords prints one row for each volume, and below them what needs attention.
func PrintVolumeRecords(w io.Writer, records []*model.VolumeRecord) {
	t := &output.Table{Whole: []int{0, 1, 2, 3, 4}}
	t.AddRow("VOLUME", "APP", "EVERY", "BACKUPS", "NEWEST", "VERIFIED")
	for _, o := range records {
		newest, verified := "", ""
		if len(o.Backups) > 0 {
			newest = phrase.Ago(time.Now(), o.Backups[0].At) + " ago"
			if o.Backups[0].Foreign {
				newest += ", by another server"
			}
		}
		if test := o.Verification; test != nil && test.Restorable {
			verified = restorableText(test.DataAt, test.Took, test.Checked, "")
		} else if test != nil {
			verified = "no"
		}
		t.AddRow(o.Name, o.App, BackupInterval(o.Every), strconv.Itoa(len(o.Backups)), newest, verified)
	}
	t.Print(w)
	for _, o := range records {
		if o.Failure != "" {
			_, _ = fmt.Fprintf(w, "%s: the last backup has failed: %s\n", o.Name, output.OneLine(o.Failure))
		}
		if o.Verification != nil && !o.Verification.Restorable {
			_, _ = fmt.Fprintf(w, "%s: %s\n", o.Name, output.OneLine(VerificationText(o.Verification)))
		}
		if len(o.Backups) > 0 && o.Backups[0].Unpaused {
			_, _ = fmt.Fprintf(w, "%s: the newest backup was made without a pause, so only a dump in it is reliable\n",
				o.Name)
		}
		if len(o.Kept) > 0 {
			_, _ = fmt.Fprintf(w, "%s: its previous data is kept as %s\n", o.Name, KeptText(o))
		}
	}
}

// VerificationText returns the result of a test restore, or "" for nil.
func VerificationText(v *model.Verification) string {
	switch {
	case v == nil:
		return ""
	case !v.Restorable:
		return "the test restore at " + output.FormatTime(v.At) + " has failed: " + v.Reason
	}
	return restorableText(v.DataAt, v.Took, v.Checked, v.Reason)
}

func restorableText(dataAt *time.Time, took time.Duration, checked bool, whyNot string) string {
	text := fmt.Sprintf("restorable, as of %s, in %s",
		output.FormatOptionalTime(dataAt), output.FormatDuration(max(took.Round(time.Second), time.Second)))
	if whyNot != "" {
		text += " (files only: " + output.OneLine(whyNot) + ")"
	} else if !checked {
		text += " (files only)"
	}
	return text
}

// KeptText lists the previous volumes that are kept, each with its node.
func KeptText(o *model.VolumeRecord) string {
	texts := make([]string, len(o.Kept))
	for k, kept := range o.Kept {
		texts[k] = kept.Name + " on " + string(kept.Node)
	}
	if len(texts) == 0 {
		return ""
	}
	return output.JoinWords(texts, "and")
}

// Mounts formats mounts in the syntax of --volume, separated by commas.
func Mounts(mounts []model.VolumeMount) string {
	texts := make([]string, len(mounts))
	for i, m := range mounts {
		texts[i] = m.FlagValue()
	}
	return strings.Join(texts, ", ")
}

// NodeVolumes lists the volumes of a node.
func NodeVolumes(volumes []client.VolumeState) string {
	names := make([]string, len(volumes))
	for i, v := range volumes {
		names[i] = v.Name
		if v.Removing {
			names[i] += " (removing)"
		}
	}
	return strings.Join(names, ", ")
}

// DiskLimit formats a disk limit; empty if there is none.
func DiskLimit(mb int) string {
	if mb == 0 {
		return ""
	}
	return strconv.Itoa(mb) + " MiB"
}
