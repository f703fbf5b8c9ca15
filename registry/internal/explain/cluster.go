package explain

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/muster-cloud/muster"
	"github.com/muster-cloud/muster/internal/imageref"
	"github.com/muster-cloud/muster/internal/phrase"
)

// conditionTitles says what each condition of the cluster means. STARTUP_GRACE is missing, because it is no problem.
var conditionTitles = map[muster.ConditionName]string{
	muster.Brake:                  "the brake holds: most nodes are silent, so nothing is moved or given up",
	muster.ExpiryPostponed:        "the server could not receive heartbeats, so no node expires",
	muster.ReadOnly:               "the server refuses changes while it loads its database",
	muster.FeedUnreachable:        "the discovery feed is unreachable",
	muster.FeedFlawed:             "the discovery feed does not work as it should",
	muster.BackupLate:             "the backup of the server is late",
	muster.VolumeBackupLate:       "the backup of a volume is late",
	muster.VolumeBackupUnverified: "the backup of a volume could not be restored",
	muster.VolumeBackupSlow:       "a volume is outgrowing the pause of its backups",
	muster.FilesDamaged:           "images or uploads are missing or damaged",
	muster.ServersAtRisk:          "the servers need attention",
	muster.DiskLow:                "the disk of the server is almost full",
	muster.DiskFailed:             "the server cannot write its database",
}

func conditionSeverity(name muster.ConditionName) muster.Severity {
	switch name {
	case muster.Brake, muster.DiskFailed, muster.ReadOnly, muster.FeedUnreachable:
		return muster.SeverityCritical
	}
	return muster.SeverityWarning
}

// theServer stands for the host of the server, whose name it does not know.
const theServer = "the server"

// condition explains a condition of the cluster.
func (e Explainer) condition(c *muster.Condition) *muster.Why {
	w := e.begin(muster.KindCluster, string(c.Name), string(c.Name), is(c.Name, conditionSeverity(c.Name)))
	w.Summary, w.Evidence = conditionTitles[c.Name], &muster.Evidence{Reason: c.Reason}
	w.because("%s", c.Reason)
	switch c.Name {
	case muster.Brake:
		w.brake()
	case muster.FeedUnreachable, muster.FeedFlawed:
		w.feed(c.Reason)
	case muster.BackupLate:
		w.advise(muster.Remedy{
			Title: "Back up by hand", Text: "make room at the target, or restore the access to it. Meanwhile: %s",
			Command: "muster backup create muster.backup",
		})
	case muster.VolumeBackupLate, muster.VolumeBackupUnverified:
		if strings.Contains(c.Reason, "muster volume key create") {
			w.advise(muster.Remedy{
				Title: "Create the key", Text: "create the key, and keep it outside of the cluster: %s",
				Command: "muster volume key create",
			})
			break
		}
		w.volumeBackups(c.Name)
	case muster.VolumeBackupSlow:
		w.adviseOnPauses()
	case muster.FilesDamaged:
		w.adviseOnLostFiles(c.Reason)
	case muster.ServersAtRisk:
		if strings.Contains(c.Reason, "does not share") {
			w.advise(muster.Remedy{
				Title: "Share the backups",
				Text:  "move the backups to S3 or to a network file system, and give every server that place",
			})
		}
		w.advise(muster.Remedy{Title: "List the servers", Text: "see their state: %s", Command: "muster server list"})
	case muster.DiskLow, muster.DiskFailed:
		w.advise(muster.Remedy{
			Title: "Check the disk", Text: "free space on the disk of the server's data directory, or repair it: %s",
			Command: "df -h", Host: theServer,
		})
	default:
		w.advise(muster.Remedy{
			Title: "Read the log of the server", Text: "wait; if it lasts, read the log of the server: %s",
			Command: "journalctl -u muster-server -n 50", Host: theServer,
		})
	}
	return w.Why
}

func (w answer) adviseOnLostFiles(reason string) {
	if strings.Contains(reason, "the image ") {
		w.advise(muster.Remedy{
			Title:   "Replace the images",
			Text:    "pull or import each image again, or remove it; see their sources: %s",
			Command: "muster image list",
		})
	}
	if strings.Contains(reason, "the upload ") {
		w.advise(muster.Remedy{Title: "Upload the files", Text: "deploy the same files again with --upload"})
	}
	w.advise(muster.Remedy{
		Title:   "List the servers",
		Text:    "if a server is away, start it, because it may have a copy: %s",
		Command: "muster server list",
	})
}

// dialed matches the address of a NATS server that does not answer.
var dialed = regexp.MustCompile(`dial tcp (\S+):\d+: `)

func (w answer) feed(reason string) {
	if m := dialed.FindStringSubmatch(reason); m != nil {
		w.advise(muster.Remedy{
			Title: "Start NATS", Text: "start NATS on " + m[1] + "; the server reconnects by itself. With systemd: %s",
			Command: "systemctl start nats-server", Host: m[1],
		})
	} else {
		w.advise(muster.Remedy{
			Title: "Repair NATS", Text: "correct what the reason names in NATS; the server retries by itself",
		})
	}
	w.advise(muster.Remedy{
		Title: "Test the feed", Text: "then test the feed, as an ADMIN: %s", Command: "muster doctor --verify-feed",
	})
}

func (w answer) brake() {
	var silent []string
	for n := range w.View.LiveNodes() {
		if isSilent(n) {
			silent = append(silent, string(n.ID))
		}
	}
	w.because("these nodes are silent: %s", some(silent))
	w.advise(muster.Remedy{Title: "Check the network", Text: "restore the network between the server and the nodes"})
	w.advise(muster.Remedy{
		Title: "Release the brake", Text: "if the nodes are really gone: %s",
		Command: "muster brake release", Mutation: mutation("releaseBrake"),
		Affects: "the replicas of these nodes move, and the nodes are pruned unless they return: " + some(silent),
	})
}

func (w answer) volumeBackups(name muster.ConditionName) {
	for o := range w.View.VolumeRecords() {
		if o.Every == 0 || !w.View.Scope.All() || len(w.Remedies) >= named {
			continue
		}
		late := o.Failure != "" || len(o.Backups) > 0 && w.Now.Sub(o.Backups[0].At) > 2*o.Every
		unverified := o.Verification != nil && !o.Verification.Restorable
		if name == muster.VolumeBackupLate && late || name == muster.VolumeBackupUnverified && unverified {
			w.advise(muster.Remedy{
				Title: "Back up " + o.Name, Text: "correct the cause, then back it up: %s",
				Command: "muster volume backup " + o.Name, Mutation: mutation("backUpVolume", "name", o.Name),
			})
		}
		if name == muster.VolumeBackupUnverified && unverified {
			w.advise(muster.Remedy{
				Title: "Verify " + o.Name, Text: "then test the backup again: %s",
				Command: "muster volume verify " + o.Name, Mutation: mutation("verifyVolumeBackup", "name", o.Name),
			})
		}
	}
}

// failedPull explains an image that the server could not pull.
func (e Explainer) failedPull(p FailedPull) *muster.Why {
	w := e.begin(muster.KindImage, p.Name, p.Name, is("FAILED", muster.SeverityWarning))
	w.Summary = fmt.Sprintf("image %s could not be pulled, %s ago", p.Reference, phrase.Ago(e.Now, p.At))
	w.Evidence = &muster.Evidence{Reason: p.Reason}
	w.because("%s", p.Reason)
	again := pull(p.Name, p.Reference)
	again.Text = "check the reference and its registry, then pull it again: %s"
	w.advise(again)
	if ref, err := imageref.Parse(p.Reference); err == nil {
		w.advise(muster.Remedy{
			Title: "Log in", Text: "if the image is private: %s", Command: "muster image login " + ref.Registry,
		})
	}
	return w.Why
}
