package explain

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/muster-cloud/muster/internal/imageref"
	"github.com/muster-cloud/muster/internal/phrase"
	"github.com/muster-cloud/muster/model"
)

// conditionTitles says what each condition of the cluster means. STARTUP_GRACE is missing, because it is no problem.
var conditionTitles = map[model.ConditionName]string{
	model.Brake:                  "the brake holds: most nodes are silent, so nothing is moved or given up",
	model.ExpiryPostponed:        "the server could not receive heartbeats, so no node expires",
	model.ReadOnly:               "the server refuses changes while it loads its database",
	model.FeedUnreachable:        "the discovery feed is unreachable",
	model.FeedFlawed:             "the discovery feed does not work as it should",
	model.BackupLate:             "the backup of the server is late",
	model.VolumeBackupLate:       "the backup of a volume is late",
	model.VolumeBackupUnverified: "the backup of a volume could not be restored",
	model.VolumeBackupSlow:       "a volume is outgrowing the pause of its backups",
	model.FilesDamaged:           "images or uploads are missing or damaged",
	model.ServersAtRisk:          "the servers need attention",
	model.CertificateFailing:     "a host lacks a certificate, or its certificate is not being renewed",
	model.NoIngress:              "no node answers for hosts",
	model.AuthorityExpiring:      "the certificate authority expires within a year",
	model.AlertsUndelivered:      "a target of alerts accepts no messages",
	model.DiskLow:                "the disk of the server is almost full",
	model.DiskFailed:             "the server cannot write its database",
}

func conditionSeverity(name model.ConditionName) model.Severity {
	switch name {
	case model.Brake, model.DiskFailed, model.ReadOnly, model.FeedUnreachable, model.NoIngress:
		return model.SeverityCritical
	}
	return model.SeverityWarning
}

// theServer stands for the host of the server, whose name it does not know.
const theServer = "the server"

// condition explains a condition of the cluster.
func (e Explainer) condition(c *model.Condition) *model.Why {
	w := e.begin(model.KindCluster, string(c.Name), string(c.Name), is(c.Name, conditionSeverity(c.Name)))
	w.Summary, w.Evidence = conditionTitles[c.Name], &model.Evidence{Reason: c.Reason}
	w.because("%s", c.Reason)
	switch c.Name {
	case model.Brake:
		w.brake()
	case model.FeedUnreachable, model.FeedFlawed:
		w.feed(c.Reason)
	case model.BackupLate:
		w.advise(model.Remedy{
			Title: "Back up by hand", Text: "make room at the target, or restore the access to it. Meanwhile: %s",
			Command: "muster backup create muster.backup",
		})
	case model.VolumeBackupLate, model.VolumeBackupUnverified:
		if strings.Contains(c.Reason, "muster volume key create") {
			w.advise(model.Remedy{
				Title: "Create the key", Text: "create the key, and keep it outside of the cluster: %s",
				Command: "muster volume key create",
			})
			break
		}
		w.volumeBackups(c.Name)
	case model.VolumeBackupSlow:
		w.adviseOnPauses()
	case model.FilesDamaged:
		w.adviseOnLostFiles(c.Reason)
	case model.ServersAtRisk:
		if strings.Contains(c.Reason, "does not share") {
			w.advise(model.Remedy{
				Title: "Share the backups",
				Text:  "move the backups to S3 or to a network file system, and give every server that place",
			})
		}
		w.advise(model.Remedy{Title: "List the servers", Text: "see their state: %s", Command: "muster server list"})
	case model.CertificateFailing:
		name, _, _ := strings.Cut(c.Reason, ":")
		w.advise(model.Remedy{
			Title: "Examine " + name, Text: "find the cause: %s", Command: "muster why https://" + name,
		})
	case model.NoIngress:
		w.advise(model.Remedy{
			Title: "List the nodes", Text: "see the reason of each: %s", Command: "muster host nodes",
		})
	case model.AuthorityExpiring:
		w.advise(model.Remedy{
			Title: "Replace the authority", Text: "replace it; nothing stops: %s", Command: "muster ca rotate",
		})
	case model.AlertsUndelivered:
		name, _, _ := strings.Cut(c.Reason, ":")
		w.advise(model.Remedy{
			Title:   "Test " + name,
			Text:    "repair the receiver, or correct its URL with muster alert add --replace. Then, as an ADMIN: %s",
			Command: "muster alert test " + name,
		})
	case model.DiskLow, model.DiskFailed:
		w.advise(model.Remedy{
			Title: "Check the disk", Text: "free space on the disk of the server's data directory, or repair it: %s",
			Command: "df -h", Host: theServer,
		})
	default:
		w.advise(model.Remedy{
			Title: "Read the log of the server", Text: "wait; if it lasts, read the log of the server: %s",
			Command: "journalctl -u muster-server -n 50", Host: theServer,
		})
	}
	return w.Why
}

func (w answer) adviseOnLostFiles(reason string) {
	if strings.Contains(reason, "the image ") {
		w.advise(model.Remedy{
			Title:   "Replace the images",
			Text:    "pull or import each image again, or remove it; see their sources: %s",
			Command: "muster image list",
		})
	}
	if strings.Contains(reason, "the upload ") {
		w.advise(model.Remedy{Title: "Upload the files", Text: "deploy the same files again with --upload"})
	}
	if strings.Contains(reason, "the mounted file ") {
		w.advise(model.Remedy{Title: "Upload the mounted files", Text: "deploy the same files again with --mount-file"})
	}
	w.advise(model.Remedy{
		Title:   "List the servers",
		Text:    "if a server is away, start it, because it may have a copy: %s",
		Command: "muster server list",
	})
}

// dialed matches the address of a NATS server that does not answer.
var dialed = regexp.MustCompile(`dial tcp (\S+):\d+: `)

func (w answer) feed(reason string) {
	if m := dialed.FindStringSubmatch(reason); m != nil {
		w.advise(model.Remedy{
			Title: "Start NATS", Text: "start NATS on " + m[1] + "; the server reconnects by itself. With systemd: %s",
			Command: "systemctl start nats-server", Host: m[1],
		})
	} else {
		w.advise(model.Remedy{
			Title: "Repair NATS", Text: "correct what the reason names in NATS; the server retries by itself",
		})
	}
	w.advise(model.Remedy{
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
	w.advise(model.Remedy{Title: "Check the network", Text: "restore the network between the server and the nodes"})
	w.advise(model.Remedy{
		Title: "Release the brake", Text: "if the nodes are really gone: %s",
		Command: "muster brake release", Mutation: mutation("releaseBrake"),
		Affects: "the replicas of these nodes move, and the nodes are pruned unless they return: " + some(silent),
	})
}

func (w answer) volumeBackups(name model.ConditionName) {
	for o := range w.View.VolumeRecords() {
		if o.Every == 0 || !w.View.Scope.All() || len(w.Remedies) >= named {
			continue
		}
		late := o.Failure != "" || len(o.Backups) > 0 && w.Now.Sub(o.Backups[0].At) > 2*o.Every
		unverified := o.Verification != nil && !o.Verification.Restorable
		if name == model.VolumeBackupLate && late || name == model.VolumeBackupUnverified && unverified {
			w.advise(model.Remedy{
				Title: "Back up " + o.Name, Text: "correct the cause, then back it up: %s",
				Command: "muster volume backup " + o.Name, Mutation: mutation("backUpVolume", "name", o.Name),
			})
		}
		if name == model.VolumeBackupUnverified && unverified {
			w.advise(model.Remedy{
				Title: "Verify " + o.Name, Text: "then test the backup again: %s",
				Command: "muster volume verify " + o.Name, Mutation: mutation("verifyVolumeBackup", "name", o.Name),
			})
		}
	}
}

// failedPull explains an image that the server could not pull.
func (e Explainer) failedPull(p FailedPull) *model.Why {
	w := e.begin(model.KindImage, p.Name, p.Name, is("FAILED", model.SeverityWarning))
	w.Summary = fmt.Sprintf("image %s could not be pulled, %s ago", p.Reference, phrase.Ago(e.Now, p.At))
	w.Evidence = &model.Evidence{Reason: p.Reason}
	w.because("%s", p.Reason)
	again := pull(p.Name, p.Reference)
	again.Text = "check the reference and its registry, then pull it again: %s"
	w.advise(again)
	if ref, err := imageref.Parse(p.Reference); err == nil {
		w.advise(model.Remedy{
			Title: "Log in", Text: "if the image is private: %s", Command: "muster image login " + ref.Registry,
		})
	}
	return w.Why
}
