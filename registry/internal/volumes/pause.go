package volumes

import (
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// PauseCondition returns VOLUME_BACKUP_SLOW, or nil.
func PauseCondition(v View, now time.Time) *model.Condition {
	var texts []string
	since := now
	for _, p := range explain.LongPauses(v) {
		texts = append(texts, p.String())
		if p.AttemptedAt != nil && p.AttemptedAt.Before(since) {
			since = *p.AttemptedAt
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return &model.Condition{
		Name:   model.VolumeBackupSlow,
		Status: model.Holds,
		Since:  state.Stamp(since),
		Reason: core.JoinFirst(texts, "; "),
	}
}
