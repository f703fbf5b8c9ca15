package registration_test

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registration"
)

// ccmProgram is the program of choria-io/ccm, connected to a server of ours.
type ccmProgram struct {
	bin string
	env []string
}

func (c *ccmProgram) command(args ...string) *exec.Cmd {
	cmd := exec.Command(c.bin, append([]string{"registration"}, args...)...)
	cmd.Env = append(os.Environ(), c.env...)
	return cmd
}

func (c *ccmProgram) run(t testing.TB, args ...string) string {
	t.Helper()
	cmd := c.command(args...)
	var log strings.Builder
	cmd.Stderr = &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("ccm %q: %v\n%s%.2000s", args, err, out, log.String())
	}
	return string(out)
}

// query returns the JSON of each entry that ccm finds, by "SERVICE ADDRESS".
func (c *ccmProgram) query(t testing.TB) map[string]string {
	t.Helper()
	var found []json.RawMessage
	if err := json.Unmarshal([]byte(c.run(t, "query", "*", "*", "*", "*", "--json")), &found); err != nil {
		t.Fatal(err)
	}
	entries := map[string]string{}
	for _, raw := range found {
		var key struct{ Service, Address string }
		if err := json.Unmarshal(raw, &key); err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		for line := range strings.Lines(string(raw)) {
			text.WriteString(strings.TrimSpace(line))
		}
		entries[key.Service+" "+key.Address] = text.String()
	}
	return entries
}

// startWatch runs ccm's watch, and returns a function with its output so far.
func (c *ccmProgram) startWatch(t testing.TB) (output func() string) {
	t.Helper()
	cmd := c.command("watch")
	out, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout = cmd.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var text strings.Builder
	done := make(chan struct{})
	go func() {
		defer close(done)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			mu.Lock()
			text.WriteString(lines.Text() + "\n")
			mu.Unlock()
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-done
		_ = cmd.Wait()
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return text.String()
	}
}

// newCCMProgram gives ccm a NATS context that names a server of ours.
func newCCMProgram(t testing.TB, bin, serverAddress string) *ccmProgram {
	t.Helper()
	home := t.TempDir()
	contexts := filepath.Join(home, "nats", "context")
	noError(t, os.MkdirAll(contexts, 0o700))
	writeJSON(t, filepath.Join(contexts, "muster.json"), natsContext{URL: "nats://" + serverAddress, Token: serverToken})
	return &ccmProgram{bin: bin, env: []string{"XDG_CONFIG_HOME=" + home, "HOME=" + home, "NATS_CONTEXT=muster"}}
}

// muster's feed has the format of the program choria-io/ccm. The real ccm program reads and watches the entries that
// muster publishes, and muster follows those of ccm.
func TestCCM_AndMusterReadEachOthersEntries(t *testing.T) {
	bin := os.Getenv("MUSTER_CCM_BIN")
	if bin == "" {
		t.Log("left out: MUSTER_CCM_BIN does not name a ccm program")
		return
	}
	feed := startFeed(t, registration.FeedOptions{
		Embedded: registration.EmbeddedOptions{Listen: "127.0.0.1:0", Token: serverToken},
		Stream:   registration.StreamOptions{CheckEvery: time.Second},
		Mirror:   registration.MirrorOptions{CheckEvery: time.Second},
	})
	waitUntilUp(t, feed)
	ccm := newCCMProgram(t, bin, feed.Addr())
	watchOutput := ccm.startWatch(t)
	// Each reader of the stream has a NATS consumer: the feed itself, and now ccm's watch.
	waitUntil(t, "ccm's watch has a consumer beside that of the feed", func() bool {
		stream, err := feed.Conn().JetStream().Stream(t.Context(), "REGISTRATION")
		return err == nil && stream.CachedInfo().State.Consumers == 2
	})

	// ccm reads what muster publishes. Each example is an entry with the JSON that ccm writes for it. Of two examples
	// with one subject, the later one counts.
	desired, payloads := entriesBySubject{}, map[string]string{}
	for _, example := range ccmExamples() {
		desired[registration.Subject(&example.entry)] = &example.entry
		payloads[example.entry.Service+" "+example.entry.Address] = example.payload
	}
	feed.Replace(desired)
	waitUntilWritten(t, feed.Keeper)
	found := ccm.query(t)
	wantEqual(t, "entries that ccm finds", len(found), len(payloads))
	for key, payload := range payloads {
		wantSameJSON(t, found[key], payload)
	}

	// ccm notices when muster removes them.
	feed.Replace(nil)
	waitUntilWritten(t, feed.Keeper)
	wantEqual(t, "entries that ccm still finds", ccm.query(t), nil)
	waitUntil(t, "ccm's watch has printed each entry and each removal", func() bool {
		return strings.Count(watchOutput(), "Updated entry") >= len(payloads) &&
			strings.Count(watchOutput(), "Removed entry") >= len(payloads)
	})

	// muster follows what ccm publishes and removes.
	entryOfCCM := &model.Registration{
		Cluster:  "production",
		Protocol: "http",
		Service:  "web",
		Address:  "10.9.0.1",
		Port:     new(8080),
		Priority: 7,
		TTL:      new(36 * time.Hour),
	}
	entryFlags := strings.Fields("--cluster production --protocol http --service web --address 10.9.0.1 --port 8080")
	ccm.run(t, append([]string{"create", "--priority", "7", "--ttl", "1d12h"}, entryFlags...)...)
	feed.follower.waitForExactly(t, entryOfCCM)
	message := feed.follower.messageOf(entryOfCCM)
	wantEqual(t, "payload", string(message.Data), encode(t, entryOfCCM))
	wantEqual(t, "origin", message.Origin, "") // only muster names its cluster in a message
	wantEqual(t, "TTL", message.TTL, "36h0m0s")
	ccm.run(t, append([]string{"rm", "--force"}, entryFlags...)...)
	feed.follower.waitUntilEmpty(t)

	// ccm's init switches off allow_direct, which muster needs.
	ccm.run(t, "init")
	waitUntil(t, "allow_direct is on again", func() bool {
		stream, err := feed.Conn().JetStream().Stream(t.Context(), "REGISTRATION")
		return err == nil && stream.CachedInfo().Config.AllowDirect
	})
}

func wantSameJSON(t testing.TB, got, want string) {
	t.Helper()
	var gotValue, wantValue any
	noError(t, json.Unmarshal([]byte(got), &gotValue))
	noError(t, json.Unmarshal([]byte(want), &wantValue))
	wantEqual(t, "JSON", gotValue, wantValue)
}
