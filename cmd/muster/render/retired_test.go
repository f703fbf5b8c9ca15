package render_test

import (
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/render"
)

// Vanished backends stay in the file, until the server says that they were stopped or removed. A placeholder then keeps
// the file valid, until a backend is back.
func TestHold_DropsRetiredBackends(t *testing.T) {
	k := keep(t, line)
	first, second := entry(1), entry(2)
	first.Owners, second.Owners = []string{"svc-1"}, []string{"svc-2"}
	for _, step := range []struct {
		name      string
		feed      []*client.Entry
		retired   []string
		want      string
		isRefused bool
	}{
		{name: "both work", feed: []*client.Entry{first, second}, want: "10.0.0.1:8080\n10.0.0.2:8080\n"},
		{name: "both fail", isRefused: true, want: "10.0.0.1:8080\n10.0.0.2:8080\n"},
		{name: "one is removed", retired: []string{"svc-1"}, isRefused: true, want: "10.0.0.2:8080\n"},
		{name: "the other is stopped", retired: []string{"svc-1", "svc-2"}, want: "127.0.0.1:9\n"},
		{name: "it starts, and is not published yet", want: "127.0.0.1:9\n"},
		{name: "it is back", feed: []*client.Entry{second}, want: "10.0.0.2:8080\n"},
	} {
		k.source.set(step.feed...)
		k.source.retired = step.retired

		err := k.once()

		if got := k.read(); got != step.want {
			t.Fatalf("%s: file = %q, want %q: %v", step.name, got, step.want, err)
		}
		if step.isRefused {
			refused(t, err, render.Refused)
		} else if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
	}
}

// A manual entry that has left the server's history was deregistered, which is no failure. A restored server may just not
// know the entry, so the file keeps it then.
func TestHold_DropsADeregisteredEntry(t *testing.T) {
	const all = "10.0.0.1:8080\n10.0.0.2:8080\n10.0.0.3:8080\n"
	for _, c := range []struct {
		name, epoch, want string
		revision          int64
		remaining         int
	}{
		{name: "all are deregistered", epoch: "a", want: "127.0.0.1:9\n"},
		{name: "most are deregistered", epoch: "a", remaining: 1, want: "10.0.0.1:8080\n"},
		{name: "the server was restored", epoch: "b", want: all},
		{name: "an older database was copied back", epoch: "a", revision: serverRevision + 1, want: all},
	} {
		t.Run(c.name, func(t *testing.T) {
			k := keep(t, line)
			renderIn := func(epoch string) error {
				r, err := render.New(sourceWithEpoch{k.source, epoch}, []render.Target{k.target}, k.opts)
				if err != nil {
					t.Fatal(err)
				}
				return r.Once(t.Context())
			}
			feed := entries(3)
			for _, e := range feed {
				e.Revision = c.revision
			}
			k.source.set(feed...)
			if err := renderIn("a"); err != nil {
				t.Fatal(err)
			}

			k.source.set(feed[:c.remaining]...)

			for range 2 { // the next run has the same result
				err := renderIn(c.epoch)
				if got := k.read(); got != c.want || (err != nil) != (c.want == all) {
					t.Fatalf("file = %q, want %q; error: %v", got, c.want, err)
				}
			}
		})
	}
}

// A name whose last service is in maintenance keeps its placeholder without a failure, but a name that fails is one.
func TestHold_ReportsOnlyTheNamesThatAreLost(t *testing.T) {
	k := keep(t, upstreams)
	blog, shop := entry(1), entry(2)
	blog.Service, blog.Owners, shop.Service, shop.Owners = "blog", []string{"svc-1"}, "shop", []string{"svc-2"}
	k.source.set(blog, shop)
	if err := k.once(); err != nil {
		t.Fatal(err)
	}

	k.source.set()
	k.source.retired = []string{"svc-1"}
	refused(t, k.once(), render.Refused)

	k.source.retired = []string{"svc-1", "svc-2"}
	if err := k.once(); err != nil || k.read() != "blog 9;shop 9;" {
		t.Errorf("file = %q, want two placeholders; error: %v", k.read(), err)
	}
}
