package explain

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/muster-cloud/muster/internal/image/imageref"
	"github.com/muster-cloud/muster/internal/text/phrase"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
)

// IsCondition reports whether the code of a problem is a condition of the cluster.
func IsCondition(code string) bool { return problemcode.Title(code) != "" }

func severityOfConditionName(name model.ConditionName) model.Severity {
	if problemcode.Has(name, problemcode.Critical) {
		return model.SeverityCritical
	}
	return model.SeverityWarning
}

// theServer stands for the host of the server, whose name it does not know.
const theServer = "the server"

// condition explains a condition of the cluster.
func (e Explainer) condition(c *model.Condition) *model.Why {
	w := e.Begin(model.KindCluster, string(c.Name), string(c.Name), is(c.Name, severityOfConditionName(c.Name)))
	w.Summary, w.Evidence = problemcode.Title(c.Name), &model.Evidence{Reason: c.Reason}
	w.AddReason("%s", c.Reason)
	if problemcode.Has(c.Name, problemcode.HasSymptoms) { // which have the remedies
		return w.Why
	}
	switch c.Name {
	case model.Brake:
		w.brake()
	case model.FeedUnreachable, model.FeedFlawed:
		w.feed(c.Reason)
	case model.BackupLate:
		w.Advise(model.Remedy{
			Title: "Back up by hand",
			Text: "check the access to the backup destination, and the free space there and on the server. " +
				"Meanwhile: %s",
			Command: "muster backup create muster.backup",
		})
	case model.Insecure:
		w.Advise(model.Remedy{Title: "Use TLS", Text: "start the server without --insecure"})
	case model.Restored:
		w.adviseOnRestore()
	case model.ServersAtRisk:
		if slices.ContainsFunc(w.Facts.ListServers(), func(s *model.Server) bool { return s.LacksBackups }) {
			w.Advise(model.Remedy{
				Title: "Share the backups",
				Text:  "move the backups to S3 or to a network file system, and give every server that destination",
			})
		}
		w.Advise(model.Remedy{Title: "List the servers", Text: "see their state: %s", Command: "muster server list"})
	case model.NoIngress:
		w.Advise(model.Remedy{
			Title: "List the nodes", Text: "see the reason of each: %s", Command: "muster host nodes",
		})
	case model.AuthorityExpiring:
		w.Advise(model.Remedy{
			Title: "Replace the authority", Text: "replace the authority, which causes no downtime: %s",
			Command: "muster ca rotate",
		})
	case model.DiskLow, model.DiskFailed:
		w.adviseOnServerDisk()
	default:
		w.Advise(model.Remedy{
			Title: "Read the log of the server", Text: "wait; if it lasts, read the log of the server: %s",
			Command: "journalctl -u muster-server -n 50", Host: theServer,
		})
	}
	return w.Why
}

func (w Answer) adviseOnRestore() {
	r := model.Remedy{Title: "Wait", Text: "nothing: this clears an hour after the restore, " +
		"once all nodes have reported"}
	isUnknown := func(s *model.Service) bool { return s.Status == model.ServiceUnknown }
	for i := range w.View.Instances() {
		if i.Status == model.Unknown {
			r = model.Remedy{
				Title: "List the instances", Text: "adopt or terminate what is UNKNOWN: %s", Command: "muster instance list",
			}
			break
		}
		if slices.ContainsFunc(w.View.ServicesOf(i.ID), isUnknown) {
			r = model.Remedy{
				Title: "List the services", Text: "adopt or remove what is UNKNOWN: %s", Command: "muster service list",
			}
		}
	}
	w.Advise(r)
}

// dialed matches the address of a NATS server that does not answer.
var dialed = regexp.MustCompile(`dial tcp (\S+):\d+: `)

func (w Answer) feed(reason string) {
	if m := dialed.FindStringSubmatch(reason); m != nil {
		w.Advise(model.Remedy{
			Title: "Start NATS", Text: "start NATS on " + m[1] + "; the server reconnects by itself. With systemd: %s",
			Command: "systemctl start nats-server", Host: m[1],
		})
	} else {
		w.Advise(model.Remedy{
			Title: "Repair NATS", Text: "correct what the reason names in NATS; the server retries by itself",
		})
	}
	w.Advise(model.Remedy{
		Title: "Test the feed", Text: "then test the feed, as an ADMIN: %s", Command: "muster doctor --verify-feed",
	})
}

func (w Answer) brake() {
	var silent []string
	for n := range w.View.LiveNodes() {
		if IsSilent(n) {
			silent = append(silent, string(n.ID))
		}
	}
	w.AddReason("these nodes are silent: %s", Some(silent))
	w.adviseOnServerMove(nil)
	w.Advise(model.Remedy{Title: "Check the network", Text: "restore the network between the server and the nodes"})
	w.Advise(model.Remedy{
		Title: "Release partition protection", Text: "if the nodes are really gone: %s",
		Command: "muster brake release", Mutation: Mutation("releaseBrake"),
		Affects: "the replicas of these nodes move, and the nodes are pruned unless they return: " + Some(silent),
	})
}

// failedPull explains an image that the server could not pull.
func (e Explainer) failedPull(p FailedPull) *model.Why {
	w := e.Begin(model.KindImage, p.Name, p.Name, is("FAILED", model.SeverityWarning))
	w.Summary = fmt.Sprintf("image %s could not be pulled, %s ago", p.Reference, phrase.Ago(e.Now, p.At))
	w.Evidence = &model.Evidence{Reason: p.Reason}
	w.AddReason("%s", p.Reason)
	again := pull(p.Name, p.Reference)
	again.Text = "check the reference and its registry, then pull it again: %s"
	w.Advise(again)
	if ref, err := imageref.Parse(p.Reference); err == nil {
		w.Advise(model.Remedy{
			Title: "Log in", Text: "if the image is private: %s", Command: "muster image login " + ref.Registry,
		})
	}
	return w.Why
}
