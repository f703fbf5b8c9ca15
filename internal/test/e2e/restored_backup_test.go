package e2e_test

import "testing"

func TestBackups_AfterARestoreReadOnlyChangedFiles(t *testing.T) {
	s := newBackupSite(t, 1)
	s.deployNotes()
	s.key = s.createKey()
	volume, agent := s.light[0].state+"/volumes/notes", s.light[0].agent.Process.Pid
	s.in("notes", "cd /data; echo old >same; touch -d @1 same; truncate -s 60M still; echo x >>still")
	older := s.backUp("notes")
	s.in("notes", "rm /data/still")
	s.backUp("notes")

	before := mebibytesRead(t, agent)
	s.mustCLI("volume", "restore", "notes", "--backup", older, "--stop-apps")
	command(t, "sh", "-ec", "cd "+volume+"; echo new >same; touch -d @1 same")
	s.expectBackup("same still")
	if read := mebibytesRead(t, agent) - before; read >= 60 {
		t.Errorf("the restore and its backup have read %d MiB, although the large file is as it was restored", read)
	}

	command(t, "chmod", "g+w", volume+"/m", volume+"/same", volume+"/still") // the app changes the others
	awaitSettled(t)
	before = mebibytesRead(t, agent)
	s.expectBackup("same still")
	if read := mebibytesRead(t, agent) - before; read >= 3*60 {
		t.Errorf("after a change of all files, the backup has read %d MiB, want 60 to copy and 60 to store them", read)
	}
}
