package registration_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/muster-cloud/muster/internal/test/isolate"
	"github.com/muster-cloud/muster/internal/test/tier"
	"github.com/muster-cloud/muster/model"
)

func TestMain(m *testing.M) {
	if dirAndAddress := os.Getenv(embeddedServerEnv); dirAndAddress != "" {
		serveEmbedded(dirAndAddress)
		return
	}
	if file := os.Getenv(configFileEnv); file != "" {
		serveConfigFile(file)
		return
	}
	signal.Ignore(syscall.SIGXFSZ) // a write beyond limitFileSize then returns an error
	// Tests in virtual time cannot run beside others in one process: see inVirtualTime.
	longest := []string{"TestCluster_GoesOnWithoutItsLeader", "TestFeed_ConvergesAfterChaos"}
	tier.Default(tier.Quick)
	os.Exit(isolate.Run(m, isolate.Options{First: longest, Around: isolate.FindLeaks}))
}

// inVirtualTime runs a test in a bubble of synctest. The NATS client keeps timers in a pool of the process, which must
// not hold a timer of another test's clock. Two garbage collections empty that pool.
func inVirtualTime(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	emptyPools := func() {
		runtime.GC()
		runtime.GC()
	}
	emptyPools()
	defer emptyPools()
	synctest.Test(t, test)
}

// runInBackground calls run in a goroutine until the test ends, or until stop is called.
func runInBackground(t testing.TB, run func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("the background task ended with %v, want context.Canceled", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// waitUntil polls a condition for up to a minute.
func waitUntil(t testing.TB, what string, isTrue func() bool) {
	t.Helper()
	pollUntil(t, 10*time.Millisecond, what, isTrue)
}

func pollUntil(t testing.TB, interval time.Duration, what string, isTrue func() bool) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !isTrue() {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
		time.Sleep(interval)
	}
}

func cancelledContext(t testing.TB) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantEqual compares two values deeply. An empty slice or map equals nil.
func wantEqual[T any](t testing.TB, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func wantErrorIs(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("error = %v, want %v", err, want)
	}
}

func wantErrorContains(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("error = %v, want %q in it", err, text)
	}
}

func wantErrorCode(t testing.TB, err error, want model.Code) {
	t.Helper()
	if err == nil || model.CodeOf(err) != want {
		t.Errorf("error = %v, want the code %s", err, want)
	}
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	noError(t, os.WriteFile(path, []byte(text), 0o600))
}

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// logBuffer collects a log that several goroutines write.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(b, nil)) }

func (b *logBuffer) Write(data []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(data)
}

func (b *logBuffer) lines() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Split(strings.TrimSpace(b.text.String()), "\n")
}
