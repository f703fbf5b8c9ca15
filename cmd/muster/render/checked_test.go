package render_test

import (
	"context"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/client"
	"github.com/muster-cloud/muster/cmd/muster/render"
	"github.com/muster-cloud/muster/model"
)

const serverRevision = 100

type sourceWithEpoch struct {
	*source
	epoch string
}

func (s sourceWithEpoch) ServerInfo(context.Context) (*client.ServerInfo, error) {
	return &client.ServerInfo{Epoch: s.epoch, Revision: serverRevision}, nil
}

func TestGuard_LetsCheckedEntriesGo(t *testing.T) {
	type step struct {
		epoch                   string
		checked, foreign, lines int
	}
	for name, c := range map[string]struct {
		maxShrink int
		steps     []step
	}{
		"a scale-in":             {0, []step{{"a", 1, 0, 1}}},
		"an explicit limit":      {50, []step{{"a", 1, 0, 10}}},
		"all fail, one returns":  {0, []step{{"a", 0, 0, 10}, {"a", 0, 0, 10}, {"a", 1, 0, 1}}},
		"another site remains":   {0, []step{{"a", 10, 1, 11}, {"a", 0, 1, 1}}},
		"foreign entries vanish": {0, []step{{"a", 10, 9, 19}, {"a", 1, 0, 10}, {"a", 1, 0, 10}}},
		"a restore":              {0, []step{{"b", 2, 0, 10}, {"b", 2, 0, 10}, {"b", 9, 0, 9}, {"b", 1, 0, 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			k := keep(t, line)
			k.target.MaxShrink = c.maxShrink
			for _, step := range append([]step{{"a", 10, 0, 10}}, c.steps...) {
				all := entries(step.checked)
				for _, e := range all {
					e.Owners = []string{"svc-1"}
				}
				for n := range step.foreign {
					all = append(all, entry(100+n))
					all[len(all)-1].Own = false
				}
				k.source.set(all...)
				r, err := render.New(sourceWithEpoch{k.source, step.epoch}, []render.Target{k.target}, k.opts)
				if err != nil {
					t.Fatal(err)
				}
				err = r.Once(t.Context())
				if got := strings.Count(k.read(), "\n"); got != step.lines || (err == nil) != (got == len(all)) {
					t.Fatalf("%+v: %d lines, and the error %v", step, got, err)
				}
			}
		})
	}
}

func TestNginxTemplate_UsesStaleEntriesOnlyAsTheLastResort(t *testing.T) {
	content, err := render.ReadTemplate("../../../examples/templates/nginx.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	for stale, want := range map[int]int{2: 1, 3: 3} {
		answer := render.AnswerOf(&client.Entries{Entries: entries(3)})
		for k, entry := range answer.Entries {
			entry.Cluster, entry.Protocol = "main", "http"
			if k < stale {
				entry.Status = model.EntryStale
			}
		}
		if text, _, err := content(answer); err != nil || strings.Count(string(text), "max_fails") != want {
			t.Errorf("with %d stale entries, want %d servers: %v\n%s", stale, want, err, text)
		}
	}
}
