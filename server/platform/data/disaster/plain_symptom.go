package disaster

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/platform/appproblem"
)

// seriesWriter is a server that writes the series of backups of --backup-to.
type seriesWriter interface {
	PlainSeries() (place string, isInherited bool)
}

// plainSeriesSymptoms returns a notice while the backups of --backup-to are plain although nobody has chosen that.
func (r *Area) plainSeriesSymptoms() []state.Symptom {
	writer, able := r.core.Backups.(seriesWriter)
	if !able {
		return nil
	}
	place, isInherited := writer.PlainSeries()
	if place == "" {
		return nil
	}
	notice := state.Symptom{
		Code:     appproblem.BackupsNotEncrypted,
		Kind:     model.KindCluster,
		Severity: model.SeverityWarning,
		Notice:   true,
		Summary:  "the backups in " + place + " are not encrypted, so whoever reads one can take over the cluster",
	}
	if !r.backups.HasKey() {
		notice.Because = append(notice.Because, "the cluster has no backup key")
		notice.Remedies = append(notice.Remedies, model.Remedy{
			Title:   "Create a backup key",
			Text:    "create the key, and keep it outside of the cluster: %s",
			Command: "muster volume key create",
		})
	}
	if isInherited {
		notice.Because = append(notice.Because, "this series was plain before the upgrade, and stays plain so that "+
			"its backups can be restored as before")
		notice.Remedies = append(notice.Remedies, model.Remedy{
			Title: "Begin an encrypted series",
			Text: "give the server's --backup-to an empty directory or prefix, where the backup key encrypts the " +
				"backups. Then delete the plain ones. Keep that key outside of the cluster: %s",
			Command: "muster volume key show",
		})
	}
	notice.Remedies = append(notice.Remedies, model.Remedy{
		Title: "Choose another way",
		Text:  "or start the server with --backup-encrypt-to RECIPIENT, or with --backup-plain to keep plain backups",
	})
	return []state.Symptom{notice}
}
