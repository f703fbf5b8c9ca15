package backups

import (
	"io/fs"
	"strings"
	"testing"
	"time"
)

func TestBackupFailures_NoneHidesAnother(t *testing.T) {
	newer := backupFailure{place: "/new", err: fs.ErrNotExist, since: time.Unix(20, 0)}
	older := backupFailure{place: "/old", err: fs.ErrPermission, since: time.Unix(10, 0)}
	working := backupFailure{place: "/good", since: time.Unix(5, 0)}
	reason, since := describeFailures(newer, working, older)
	if !strings.Contains(reason, "/new: file does not exist") || !strings.Contains(reason, "/old: permission denied") ||
		!since.Equal(older.since) {
		t.Errorf("two failures are %q since %s", reason, since)
	}
	if reason, _ := describeFailures(working); reason != "" {
		t.Errorf("a place that works is %q", reason)
	}
}
