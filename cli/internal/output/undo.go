package output

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
)

// UndoAdvice continues the advice for a project that has failed, or is empty.
func UndoAdvice(name string, p *model.AppliedProject) string {
	switch {
	case len(p.UndoPoints) > 0 && p.UndoPoints[0].Status == model.JobFailed:
		return ". To go on without a backup, run muster up --backup=false"
	case p.UndoVersion > 0:
		return fmt.Sprintf(". If version %d fails on the present data too, run muster project rollback %s --with-data",
			p.UndoVersion, name)
	}
	return ""
}
