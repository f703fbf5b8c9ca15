package backups

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/sys/replace"
	"github.com/muster-cloud/muster/internal/text/phrase"
)

// newestFile is in the data directory. It names the newest backup, because the database may be what is lost.
const newestFile = "newest-backup.json"

// newestBackup is the content of newestFile. It has no secret.
type newestBackup struct {
	Location string `json:"location"`
	// Opens is the flag of muster backup restore that decrypts it; empty for a plain backup.
	Opens string `json:"opens,omitempty"`
}

// The flags that decrypt a backup.
const (
	withKey      = "--passphrase-file"
	withIdentity = "--identity"
)

// noteNewest only logs an error, because the backup itself is valid.
func (b *Backups) noteNewest(o backupOrder, name string) {
	newest := newestBackup{Location: backup.Locate(o.series.Target, name)}
	if o.cipher.Passphrase != "" {
		newest.Opens = withKey
	} else if len(o.cipher.Backup) > 0 {
		newest.Opens = withIdentity
	}
	text, _ := json.Marshal(newest) // cannot fail for strings
	if err := replace.File(filepath.Join(b.DataDir, newestFile), text); err != nil {
		b.Log.Warn("if the database is lost, the error will not name the newest backup", "err", err)
	}
}

// AdviseRestore returns the steps that restore the newest backup into a data directory that has lost its database.
func AdviseRestore(dataDir string) string {
	dir, _ := filepath.Abs(dataDir) // the store reports a directory that cannot be found
	var newest newestBackup
	var notes []string
	text, err := os.ReadFile(filepath.Join(dir, newestFile))
	if err != nil || json.Unmarshal(text, &newest) != nil {
		newest = newestBackup{Location: "BACKUP", Opens: withKey}
		notes = append(notes, "BACKUP is the newest file in the folder _server of the backup destination")
	}
	old := dir + ".old"
	if rest, isInside := strings.CutPrefix(newest.Location, dir+"/"); isInside {
		newest.Location = filepath.Join(old, rest)
	}
	restore := []string{"muster", "backup", "restore", newest.Location, "--data-dir", dir}
	switch newest.Opens {
	case withKey:
		restore = append(restore, withKey, "KEY_FILE")
		notes = append(notes, "KEY_FILE has the backup key")
	case withIdentity:
		restore = append(restore, withIdentity, "KEY_FILE")
		notes = append(notes, "KEY_FILE has the private key of age")
	}
	if strings.HasPrefix(newest.Location, "s3://") {
		notes = append(notes, "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY have the credentials of the bucket")
	}
	quote := func(path string) string { return phrase.Words([]string{path}) }
	advice := "stop the server and restore the newest backup: mkdir " + quote(old) + " && mv " + quote(dir) + "/* " +
		quote(old) + " && " + phrase.Words(restore)
	if len(notes) > 0 {
		advice += " (" + strings.Join(notes, "; ") + ")"
	}
	return advice
}
