package server_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server"
	"github.com/muster-cloud/muster/server/store/restore"
)

// filesWith keeps the files open until the test ends, because closing a database's file would drop its locks.
func filesWith(t *testing.T, text, dir string) (found string) {
	_ = filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return nil
		}
		file, err := os.Open(path)
		if os.IsNotExist(err) { // the server has removed it
			return nil
		}
		check(t, err)
		t.Cleanup(func() { _ = file.Close() })
		content, err := io.ReadAll(file)
		check(t, err)
		if strings.Contains(string(content), text) {
			found += path + "\n"
		}
		return nil
	})
	return found
}

func (c *several) setsSecret(value string, changed bool) {
	c.t.Helper()
	out, err := c.api.SetSecret(c.t.Context(), model.SetSecretInput{Name: "pw", Value: []byte(value)})
	check(c.t, err)
	if out.Changed && !changed {
		c.t.Errorf("the secret did not have the value %s", value)
	}
}

func TestEncryption_OnSeveralServers(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	c, ctx := newSeveral(t, nil, "s2", "v3"), t.Context()
	deploy := func(value string) {
		in := model.DeployAppInput{Name: "idle", Replicas: new(0), Env: model.Map{"A": value}}
		in.Command = []string{"x"}
		_, err := c.api.DeployApp(ctx, in)
		check(t, err)
	}
	isNowhere := func(text string) {
		t.Helper()
		for name := range c.all {
			if found := filesWith(t, text, c.dir(name)); found != "" {
				t.Errorf("%s is in %s", text, found)
			}
		}
	}
	_, err := c.api.ImportImage(ctx, model.DefaultImage, "here", bytes.NewReader(tree(t, "a", 10)))
	check(t, err)
	c.setsSecret("planted-secret", true)
	deploy("planted-before")
	eventually(t, "the voter has the variable", func() bool { return filesWith(t, "planted-before", c.dir("v3")) != "" })
	isNowhere("planted-secret")

	c.stop("v3")
	_, err = c.api.EnableEncryption(ctx, false)
	says(t, err, "nothing was changed", "v3")
	c.restart("v3")
	c.settle()
	_, err = c.api.EnableEncryption(ctx, false)
	check(t, err)
	c.stop("v3") // with its shortened log
	c.restart("v3")
	leader := c.settle()
	c.stop(leader)
	c.setsSecret("planted-secret", false)
	deploy("planted-after")

	keyFile := filepath.Join(c.dir(leader), "encryption.key")
	key, err := os.ReadFile(keyFile)
	check(t, err)
	check(t, os.Remove(keyFile))
	says(t, c.start(c.all[leader].o), keyFile, "copy that file from another server")
	check(t, os.WriteFile(keyFile, key, 0o600))
	c.restart(leader)
	c.join("s4")
	c.equalRows("s1", "s2", "s4")
	isNowhere("planted-")
	for name := range c.all {
		if found := filesWith(t, strings.TrimSpace(string(key)), c.dir(name)); (found == "") != (name == "v3") {
			t.Errorf("%s has the key in %q", name, found)
		}
	}
}

func TestEncryption_OfScheduledBackups(t *testing.T) {
	t.Parallel()
	identity, err := age.GenerateHybridIdentity()
	check(t, err)
	c, target := newSeveral(t, nil), t.TempDir()
	c.setsSecret("planted", true)
	_, err = c.api.EnableEncryption(t.Context(), false)
	check(t, err)
	c.stop("s1")
	c.all["s1"].o.Backup = server.BackupOptions{To: target, EncryptTo: identity.Recipient().String()}
	c.restart("s1")
	var files []string
	eventually(t, "there is a backup", func() bool {
		files, _ = filepath.Glob(target + "/muster-*.backup")
		return len(files) > 0
	})
	c.stop("s1")
	stored, err := os.ReadFile(files[0])
	check(t, err)
	c.all["s1"].o.DataDir = t.TempDir()
	restore := func(stored []byte, identity string) error {
		plain, err := backup.Decrypt(bytes.NewReader(stored), []byte(identity), "")
		if err == nil {
			_, err = restore.Into(t.Context(), plain, c.dir("s1"), restore.Options{})
		}
		return err
	}
	other, _ := age.GenerateHybridIdentity()
	says(t, restore(stored, ""), "is encrypted: give --identity")
	says(t, restore(stored, other.String()), "another key")
	says(t, restore(stored[:len(stored)-1], identity.String()), "cannot be decrypted")
	check(t, restore(stored, identity.String()))
	c.restart("s1")
	c.setsSecret("planted", false)
}

func TestEncryption_ListsOnlyPlainBackups(t *testing.T) {
	tier.Require(t, tier.Full)
	t.Parallel()
	identity, err := age.GenerateHybridIdentity()
	check(t, err)
	for recipient, want := range map[string]int{"": 1, identity.Recipient().String(): 0} {
		options := server.BackupOptions{To: t.TempDir(), EncryptTo: recipient}
		c := newSeveral(t, func(o *server.Options) { o.Backup = options })
		eventually(t, "there is a backup", func() bool {
			files, _ := filepath.Glob(options.To + "/muster-*.backup")
			return len(files) > 0
		})
		plan, err := c.api.EnableEncryption(t.Context(), true)
		check(t, err)
		if len(plan.Copies) != want {
			t.Errorf("with the recipient %q, the copies are %q", recipient, plan.Copies)
		}
	}
}
