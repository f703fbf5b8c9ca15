package cli_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/cli"
	"github.com/muster-cloud/muster/cmd/muster/internal/exit"
	"github.com/muster-cloud/muster/cmd/muster/internal/local"
	"github.com/muster-cloud/muster/internal/backup"
	"github.com/muster-cloud/muster/internal/backup/inventory"
	"github.com/muster-cloud/muster/internal/image/oci/ocitest"
	"github.com/muster-cloud/muster/internal/test/tier"
)

// serverMachine has the directories of one server, which runs in this process.
type serverMachine struct {
	t   *testing.T
	env map[string]string
}

func newServerMachine(t *testing.T) *serverMachine {
	dir := t.TempDir()
	return &serverMachine{t, map[string]string{
		"HOME": dir, "MUSTER_RUN_DIR": dir + "/run", "MUSTER_DATA_DIR": dir + "/server", "MUSTER_STATE_DIR": dir + "/agent",
	}}
}

func (m *serverMachine) lookup(name string) (string, bool) { return m.env[name], m.env[name] != "" }

func (m *serverMachine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *serverMachine) await(what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.t.Fatal("not within a minute:", what)
		}
	}
}

func (m *serverMachine) start(flags ...string) (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	args := append([]string{"server", "--listen", "127.0.0.1:0", "--default-registry", "none", "--acme-directory", "none"}, flags...)
	var running sync.WaitGroup
	running.Go(func() {
		cli.Main(ctx, args, cli.Std{Program: "muster", Out: io.Discard, Err: m.t.Output(), LookupEnv: m.lookup})
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	m.t.Cleanup(stop)
	m.await("the server answers", func() bool { return m.url() != "" && m.answers() })
	return stop
}

func (m *serverMachine) url() string {
	for _, s := range local.Servers(m.lookup) {
		if filepath.Dir(s.KeyFile) == m.env["MUSTER_DATA_DIR"] {
			return s.URL()
		}
	}
	return ""
}

func (m *serverMachine) answers() bool {
	code, _, _ := run(m.env, "node", "list", "--server", m.url())
	return code == exit.OK
}

// expect runs a command with an input, and returns both of its streams.
func (m *serverMachine) expect(code int, text, input string, args ...string) string {
	m.t.Helper()
	if url := m.url(); url != "" {
		args = append([]string{"--server", url}, args...)
	}
	var said bytes.Buffer
	std := cli.Std{Program: "muster", In: strings.NewReader(input), Out: &said, Err: &said, LookupEnv: m.lookup}
	if got := cli.Main(m.t.Context(), args, std); got != code || !strings.Contains(said.String(), text) {
		m.t.Fatalf("%v: exit code %d, want %d and %q:\n%s", args, got, code, text, &said)
	}
	return said.String()
}

func (m *serverMachine) importImage(name string, seed byte) {
	layer := ocitest.Layer(m.t, ocitest.File("program", ocitest.Noise(seed, 200_000)))
	dir, _ := ocitest.Layout(m.t, ocitest.Image{Layers: [][]byte{layer}, Config: map[string]any{"Cmd": []string{"/program"}}})
	m.expect(exit.OK, "", "", "image", "import", name, dir)
}

type setupOutput struct {
	Key                  string
	FilesSize, FilesSent int64
}

func (m *serverMachine) setUp(place string) (result setupOutput) {
	m.t.Helper()
	code, out, said := run(m.env, "backup", "setup", place, "-o", "json", "--server", m.url())
	if err := json.Unmarshal([]byte(out), &result); code != exit.OK || err != nil {
		m.t.Fatal(code, err, said)
	}
	return result
}

func matches(pattern string) []string {
	found, _ := filepath.Glob(pattern)
	return found
}

func newestBackup(place string) string { return slices.Max(matches(place + "/_server/*.backup")) }

func poolObjects(dir string) []string { return matches(dir + "/files-*/[0-9a-f]*") }

func TestBackupSetup_SendsEachImageOnce(t *testing.T) {
	tier.Require(t, tier.Full, "git")
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start()
	m.importImage("web", 1)
	m.expect(exit.Usage, "no backup destination yet", "", "backup", "setup")
	first := m.setUp(place)
	stop()
	m.start("--backup-keep", "1")
	m.expect(exit.OK, "warning: the backup destination "+place, "", "backup", "setup", place)
	m.importImage("api", 2)
	second, third := m.setUp(place), m.setUp(place)
	if first.FilesSent < 200_000 || second.FilesSent != second.FilesSize-first.FilesSize || third.FilesSent != 0 ||
		third.Key != first.Key {
		t.Errorf("the backups are %+v, %+v and %+v", first, second, third)
	}
	for _, path := range append(poolObjects(place+"/_server"), newestBackup(place)) {
		if text, _ := os.ReadFile(path); !bytes.HasPrefix(text, []byte("age-encryption.org/")) {
			t.Errorf("%s is not encrypted", path)
		}
	}
	m.expect(exit.OK, "_server/muster-", "", "backup", "list", place)
	m.expect(exit.OK, "destination: "+place, "", "backup", "setup")
	m.expect(exit.OK, "They are in "+place, "", "backup", "list")
	next := t.TempDir()
	m.expect(exit.OK, place+" gets no more backups", "", "backup", "setup", next)
	blankMachine{newServerMachine(t), place, first.Key}.refuses(exit.Conflict, "newer backups at "+next, "--yes")
	m.check(os.RemoveAll(place + "/_server"))
	m.check(os.WriteFile(place+"/_server", nil, 0o600))
	m.expect(exit.Failure, "not backed up: the server", "", "backup", "setup", place)
}

func TestBackupSetup_RepairsADamagedImage(t *testing.T) {
	tier.Require(t, tier.Full, "git")
	m, place := newServerMachine(t), t.TempDir()
	m.start()
	m.importImage("web", 1)
	blank := blankMachine{newServerMachine(t), place, m.setUp(place).Key}
	blank.damage(poolObjects(place + "/_server")[0])
	m.expect(exit.OK, "damaged copies", "", "backup", "setup")
	if said := m.expect(exit.OK, "", "", "backup", "setup"); strings.Contains(said, "damaged copies") {
		t.Errorf("the copy is still damaged:\n%s", said)
	}
	blank.recover(exit.OK, "", "--drill")
	blank.start()
	blank.lacks()
}

func TestBackupRestore_TakesImagesFromBesideTheBackup(t *testing.T) {
	tier.Require(t, tier.Full)
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start()
	m.importImage("v1", 1)
	m.importImage("unused", 2)
	m.expect(exit.OK, "", "", "deploy", "web", "--image", "v1", "--replicas", "0", "--wait")
	m.importImage("web", 3)
	m.expect(exit.OK, "", "", "deploy", "web", "--image", "web", "--wait")
	stop()
	stop = m.start("--backup-to", place)
	m.await("a backup", func() bool { return len(matches(place+"/*.backup")) > 0 })
	stop()
	file := matches(place + "/*.backup")[0]

	whole := newServerMachine(t)
	whole.expect(exit.OK, "web (left out: unused)", "", "backup", "restore", file)
	whole.start()
	whole.expect(exit.OK, "", "", "app", "rollback", "web", "1")

	m.check(os.RemoveAll(matches(place + "/files-*")[0]))
	alone := newServerMachine(t)
	alone.expect(exit.OK, "Import these images again: unused, v1, web", "", "backup", "restore", file)
	alone.start()
	alone.expect(exit.Conflict, "no longer in the cluster", "", "app", "rollback", "web", "1")
}

// blankMachine is a blank machine with a copy of a place.
type blankMachine struct {
	*serverMachine
	place, key string
}

func (b blankMachine) recover(code int, text string, flags ...string) string {
	b.t.Helper()
	return b.expect(code, text, b.key+"\n", append([]string{"backup", "recover", b.place, "--detach"}, flags...)...)
}

func (b blankMachine) refuses(code int, text string, flags ...string) {
	b.t.Helper()
	b.recover(code, text, flags...)
	if _, err := os.Stat(b.env["MUSTER_DATA_DIR"]); err == nil {
		b.t.Error("the data directory was created")
	}
}

func (b blankMachine) damage(path string) {
	text, err := os.ReadFile(path)
	b.check(err)
	text[len(text)/2]++
	b.check(os.WriteFile(path, text, 0o600))
}

// addOlder copies the newest backup as one of the day before. An empty epoch keeps its own.
func (b blankMachine) addOlder(epoch string) string {
	parts := strings.Split(strings.TrimSuffix(filepath.Base(newestBackup(b.place)), ".backup"), "-")
	name := backup.NameAt(parts[1], cmp.Or(epoch, parts[3]), time.Now().Add(-24*time.Hour))
	text, err := os.ReadFile(newestBackup(b.place))
	b.check(errors.Join(err, os.WriteFile(b.place+"/_server/"+name, text, 0o600)))
	return name
}

// editInventory rewrites the newest backup, as a server without admin.key would have written it.
func (b blankMachine) editInventory(edit func(*inventory.Inventory)) {
	text, err := os.ReadFile(newestBackup(b.place))
	b.check(err)
	plain, err := backup.DecryptWithKey(bytes.NewReader(text), b.key)
	b.check(err)
	files := map[string][]byte{}
	manifest, err := backup.Read(plain, func(_ *backup.Manifest, f backup.File) (err error) {
		files[f.Name], err = io.ReadAll(f.Content)
		return err
	})
	var listed inventory.Inventory
	b.check(errors.Join(err, json.Unmarshal(files[inventory.EntryName], &listed)))
	edit(&listed)
	files[inventory.EntryName], _ = json.Marshal(listed)
	delete(files, "admin.key")
	cipher, err := backup.CipherForKey(b.key, manifest.Cluster)
	b.check(err)
	var out bytes.Buffer
	b.check(cipher.Backup.Encrypt(&out, func(to io.Writer) error {
		w, err := backup.NewWriter(to, *manifest)
		for name, text := range files {
			b.check(errors.Join(err, w.Add(name, int64(len(text)), bytes.NewReader(text))))
		}
		return w.Close()
	}))
	b.check(os.WriteFile(newestBackup(b.place), out.Bytes(), 0o600))
}

func TestBackupRecover(t *testing.T) {
	tier.Require(t, tier.Full, "git")
	original, place := newServerMachine(t), t.TempDir()
	stop := original.start("--allowed-hosts", "a.example,b.example", "--max-upload", "1500M", "--retain-for", "2d")
	original.importImage("web", 1)
	key := original.setUp(place).Key
	stop()
	blankMachine{original, place, key}.recover(exit.Conflict, "already has a cluster", "--yes")
	for _, cases := range []map[string]func(blankMachine){recoverRefusals(), recoverChoices()} {
		for name, try := range cases {
			t.Run(name, func(t *testing.T) {
				b := blankMachine{newServerMachine(t), t.TempDir(), key}
				b.check(os.CopyFS(b.place, os.DirFS(place)))
				try(b)
			})
		}
	}
}

func recoverRefusals() map[string]func(blankMachine) {
	return map[string]func(blankMachine){
		"a wrong key": func(b blankMachine) {
			blankMachine{b.serverMachine, b.place, "wrong"}.refuses(exit.Usage, "the key opens no backup")
		},
		"no key": func(b blankMachine) { blankMachine{b.serverMachine, b.place, ""}.refuses(exit.Usage, "type the key") },
		"an empty place": func(b blankMachine) {
			blankMachine{b.serverMachine, b.t.TempDir(), b.key}.refuses(exit.NotFound, "has no backup")
		},
		"a missing place": func(b blankMachine) {
			blankMachine{b.serverMachine, b.place + "/x", b.key}.refuses(exit.NotFound, "does not exist")
		},
		"a bucket without credentials": func(b blankMachine) {
			blankMachine{b.serverMachine, "s3://bucket?endpoint=http://127.0.0.1:1", b.key}.refuses(exit.Usage, "AWS_ACCESS_KEY_ID")
		},
		"a cluster that may run": func(b blankMachine) { b.refuses(exit.Conflict, "add --drill") },
		"an unknown backup":      func(b blankMachine) { b.refuses(exit.NotFound, "muster backup list", "--from", "monday") },
		"only damaged backups": func(b blankMachine) {
			for _, path := range matches(b.place + "/_server/*.backup") {
				b.damage(path)
			}
			b.refuses(exit.Usage, "no intact backup", "--yes")
		},
		"a machine with volumes": func(b blankMachine) {
			b.check(os.MkdirAll(b.env["MUSTER_STATE_DIR"]+"/volumes/shop.data", 0o700))
			b.refuses(exit.Conflict, "newer data", "--yes")
		},
		"another architecture": func(b blankMachine) {
			b.editInventory(func(i *inventory.Inventory) { i.Cluster.Architectures = []string{"riscv64"} })
			b.refuses(exit.Conflict, "are for riscv64", "--yes")
		},
		"a small disk": func(b blankMachine) {
			b.editInventory(func(i *inventory.Inventory) { i.Cluster.UnpackedSize = 1 << 60 })
			b.refuses(exit.Conflict, "is too small", "--yes")
		},
		"a file outside of the directory": func(b blankMachine) {
			b.editInventory(func(i *inventory.Inventory) { i.Files[0].Name = "../outside" })
			b.refuses(exit.Usage, "is damaged", "--yes", "--from", newestBackup(b.place))
		},
	}
}

func recoverChoices() map[string]func(blankMachine) {
	return map[string]func(blankMachine){
		"the backup before a damaged one": func(b blankMachine) {
			older := b.addOlder("")
			b.damage(newestBackup(b.place))
			b.refuses(exit.Conflict, "the newest backup cannot be used: to use the backup above, add --from", "--yes")
			b.recover(exit.OK, "The server is restored", "--yes", "--from", older)
		},
		"the key as printed": func(b blankMachine) {
			b.key = "  place: " + b.place + "\r\n  key:   " + b.key + "\r"
			b.recover(exit.OK, "the drill leaves them alone", "--drill")
		},
		"the key in lower case": func(b blankMachine) {
			b.key = strings.ToLower(b.key)
			b.recover(exit.OK, "The server is restored", "--yes")
		},
		"two lines side by side": func(b blankMachine) {
			b.addOlder("")
			b.refuses(exit.Conflict, "--from "+b.addOlder("0123456789abcdef"), "--yes")
		},
		"a line after another": func(b blankMachine) { b.recover(exit.OK, "--from "+b.addOlder("0123456789abcdef"), "--yes") },
		"setup instead of recover": func(b blankMachine) {
			b.start()
			b.expect(exit.OK, "another cluster: keep its key", "", "backup", "setup", b.place)
		},
		"a missing image": func(b blankMachine) {
			b.check(os.Remove(poolObjects(b.place + "/_server")[0]))
			b.refuses(exit.Conflict, "the image web has no intact copy")
		},
		"a damaged image": func(b blankMachine) {
			b.damage(poolObjects(b.place + "/_server")[0])
			b.recover(exit.OK, "", "--yes")
			b.start()
			b.lacks("the image web has no intact copy at the destination: import or deploy it again")
			b.importImage("web", 1)
			b.lacks()
		},
		"a drill stays one": func(b blankMachine) {
			b.recover(exit.OK, "", "--drill")
			b.recover(exit.Conflict, "cannot become the real cluster", "--yes")
			b.start()
			b.recover(exit.OK, "Continuing", "--drill")
			b.expect(exit.Conflict, "drill", "", "backup", "setup", b.place)
		},
		"settings, and no admin.key": func(b blankMachine) {
			b.editInventory(func(i *inventory.Inventory) {
				i.Settings += "MUSTER_LISTEN=192.0.2.1:9000\nMUSTER_TLS_CERT=/gone\nMUSTER_TLS_KEY=/\n"
			})
			b.recover(exit.OK, "MUSTER_TLS_KEY is left out: this machine lacks /gone", "--yes")
			settings := b.hasFile("settings.env", `MUSTER_ALLOWED_HOSTS="a.example,b.example"`)
			for line := range strings.Lines(settings) {
				name, value, _ := strings.Cut(line, "=")
				b.env[name] = strings.Trim(value, "\"\n")
			}
			if b.env["MUSTER_LISTEN"] != "" || b.env["MUSTER_MAX_UPLOAD"] == "" {
				b.t.Errorf("the settings are %s", settings)
			}
			b.start()
			b.expect(exit.OK, "web", "", "image", "list")
		},
	}
}

// lacks checks what the running server says has not come back.
func (b blankMachine) lacks(want ...string) {
	b.t.Helper()
	api, err := client.New(client.Options{URL: b.url(), Key: strings.TrimSpace(b.hasFile("admin.key", ""))})
	b.check(err)
	defer func() { _ = api.Close() }()
	status, err := api.BackupStatus(b.t.Context())
	b.check(err)
	if got := status.Recovery.Missing; !slices.Equal(got, want) {
		b.t.Errorf("the recovery lacks %q, want %q", got, want)
	}
}

func (b blankMachine) hasFile(name, part string) string {
	text, err := os.ReadFile(filepath.Join(b.env["MUSTER_DATA_DIR"], name))
	if !strings.Contains(string(text), part) {
		b.t.Errorf("%s lacks %q: %s, %v", name, part, text, err)
	}
	return string(text)
}

func TestBackupRestore_PrintsTheSettingsWithoutSecrets(t *testing.T) {
	tier.Require(t, tier.Full)
	m, place := newServerMachine(t), t.TempDir()
	stop := m.start("--backup-to", place, "--acme-directory", "https://ann:hunter2@127.0.0.1:1/")
	m.await("a backup", func() bool { return len(matches(place+"/*.backup")) > 0 })
	stop()

	blank := newServerMachine(t)
	said := blank.expect(exit.OK, `MUSTER_LISTEN="127.0.0.1:0"`, "", "backup", "restore", matches(place + "/*.backup")[0])
	if strings.Contains(said, "hunter2") || !strings.Contains(said, "MUSTER_ACME_DIRECTORY has a secret") {
		t.Errorf("the restore has printed:\n%s", said)
	}
	file, err := os.ReadFile(blank.env["MUSTER_DATA_DIR"] + "/settings.env")
	if err != nil || !strings.Contains(string(file), "hunter2") {
		t.Errorf("settings.env = %q, %v, want all settings", file, err)
	}
}
