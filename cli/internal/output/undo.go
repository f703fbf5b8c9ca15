package output

import (
	"fmt"
	"maps"
	"slices"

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

// DescribeStartBackup returns the commands that restore the backup before a start, or why it has failed. b may be nil.
func DescribeStartBackup(b *model.StartBackup) (lines []string) {
	if b == nil || b.Status == model.JobRunning {
		return nil
	}
	if b.Status == model.JobFailed {
		return []string{"warning: the changed code has started without a backup: " + b.StatusReason}
	}
	for _, name := range slices.Sorted(maps.Keys(b.Backups)) {
		lines = append(lines,
			"for the data from before the start: muster volume restore "+name+" --backup "+b.Backups[name]+" --stop-apps")
	}
	return lines
}
