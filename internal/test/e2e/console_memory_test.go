package e2e_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/chromedp"

	"github.com/muster-cloud/muster/internal/test/tier"
)

// heapSnapshot is V8's format. Nodes has one number for each of NodeFields, object after object.
type heapSnapshot struct {
	Snapshot struct {
		Meta struct {
			NodeFields []string    `json:"node_fields"`
			NodeTypes  [1][]string `json:"node_types"`
		}
	}
	Nodes   []int
	Strings []string
}

func takeHeapSnapshot(b *tab) (heap heapSnapshot) {
	ctx, cancel := context.WithCancel(b.ctx)
	defer cancel()
	var text []byte
	must(b.t, chromedp.Listen(ctx, func(event any) {
		if e, ok := event.(*heapprofiler.EventAddHeapSnapshotChunk); ok {
			text = append(text, e.Chunk...)
		}
	}))
	_, err := chromedp.Call(ctx, heapprofiler.TakeHeapSnapshot, heapprofiler.TakeHeapSnapshotParams{})
	must(b.t, err)
	must(b.t, json.Unmarshal(text, &heap))
	return heap
}

// liveBytes returns the size of the objects that scripts and the document hold. It leaves out what grows without a
// leak: compiled code, and the record of each request that the browser keeps for the test.
//
// Runtime.getHeapUsage includes both, and two readings in a row can differ by 0.4 MB.
func liveBytes(b *tab) (sum float64) {
	heap := takeHeapSnapshot(b)
	meta := heap.Snapshot.Meta
	kind := slices.Index(meta.NodeFields, "type")
	name := slices.Index(meta.NodeFields, "name")
	size := slices.Index(meta.NodeFields, "self_size")
	for object := range slices.Chunk(heap.Nodes, len(meta.NodeFields)) {
		isCode := meta.NodeTypes[0][object[kind]] == "code"
		isRecord := strings.Contains(heap.Strings[object[name]], "blink::NetworkResourcesData")
		if !isCode && !isRecord {
			sum += float64(object[size])
		}
	}
	return sum
}

// TestLiveBytes plants leaks of about the size at which TestConsole_Scale must fail.
func TestLiveBytes(t *testing.T) {
	tier.Require(t, tier.All, tier.Root)
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(server.Close)
	b := newBrowser(t)
	b.do(chromedp.Navigate(server.URL))
	for _, c := range []struct {
		name, step string
		leaks      bool
	}{
		{"garbage", `document.createElement("p").append("change " + k)`, false},
		{"objects", `kept.push({revision: k, reason: "a reason of change " + k})`, true},
		{"detached elements", `kept.push(document.createElement("p"))`, true},
	} {
		before := liveBytes(b)
		evaluate[bool](b, `window.kept ??= []; for (let k = 0; k < 24000; k++) %s; true`, c.step)
		if growth := liveBytes(b) - before; (growth > 1e6) != c.leaks {
			t.Errorf("%s: the page has grown by %.0f bytes", c.name, growth)
		}
	}
}
