package output

import (
	"fmt"

	"github.com/muster-cloud/muster/model"
)

// RollbackAdvice names the ways out of a version that has failed or is broken, the least destructive first.
func RollbackAdvice(name string, p *model.AppliedProject) string {
	if p.FormerVersion == 0 {
		return "correct it and run muster up" + UndoAdvice(name, p)
	}
	return fmt.Sprintf("correct it and run muster up, or return to version %d with muster project rollback %s",
		p.FormerVersion, name) + UndoAdvice(name, p)
}

// UndoAdvice continues the advice for a project that has failed, or is empty.
func UndoAdvice(name string, p *model.AppliedProject) string {
	switch {
	case len(p.UndoPoints) > 0 && p.UndoPoints[0].Status == model.JobFailed:
		return ". To continue without a backup, run muster up --backup=false"
	case p.UndoVersion > 0:
		return fmt.Sprintf(". If version %d fails on the present data too, run muster project rollback %s --with-data",
			p.UndoVersion, name)
	}
	return ""
}
