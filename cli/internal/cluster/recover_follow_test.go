//go:build linux && !client

package cluster

import (
	"strings"
	"testing"
)

func TestRecoveryResult_PromisesNoBackupsThatFail(t *testing.T) {
	for failure, continues := range map[string]bool{"": true, "the bucket is read-only": false} {
		var out strings.Builder
		recoveryResult{BackupFailure: failure}.print(&out)
		if got := out.String(); strings.Contains(got, "Backups continue") != continues || !strings.Contains(got, failure) {
			t.Errorf("with the failure %q: %s", failure, got)
		}
	}
}
