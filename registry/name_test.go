package registry_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry"
)

func (w *world) launchNamed(t *testing.T, name string) model.InstanceID {
	t.Helper()
	in := launch(model.Nano)
	in.Name = name
	return w.launch(t, in).ID
}

func (w *world) deployInto(t *testing.T, instance model.InstanceID, requestID string) model.ServiceID {
	t.Helper()
	s, _, err := w.DeployService(ctx,
		model.DeployServiceInput{InstanceID: &instance, Name: "app", Command: []string{"x"}, RequestID: requestID})
	if err != nil {
		t.Fatal(err)
	}
	return s.ID
}

func TestNames_AnIDWins(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	w.join(t, "n1", 8, 8192)
	w.launchNamed(t, "i-2")
	w.launchNamed(t, "i-1")
	if i, _, err := w.StopInstance(ctx, "i-2"); err != nil || i.ID != "i-2" {
		t.Errorf("stopped %+v, %v", i, err)
	}
}

func TestNames_ARemovingServiceDoesNotBlockItsName(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	w.join(t, "n1", 8, 8192)
	w.launchNamed(t, "box")
	old := w.deployInto(t, "box", "")
	for range 2 {
		if s, _, err := w.RemoveService(ctx, "app"); err != nil || s.ID != old || s.Status != model.ServiceRemoving {
			t.Fatalf("removed %+v, %v", s, err)
		}
	}
	next := w.deployInto(t, "box", "")
	if s, err := w.Seen(ctx).FindService("app"); err != nil || s.ID != next {
		t.Errorf("found %+v, %v", s, err)
	}
}

func TestNames_ARepeatedRequestFindsItsFirstResult(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	w.join(t, "n1", 8, 8192)
	box := w.launchNamed(t, "box")
	first := w.deployInto(t, "box", "once")
	other := w.launchNamed(t, "box")
	if again := w.deployInto(t, "box", "once"); again != first {
		t.Errorf("with an ambiguous name: got %s, want %s", again, first)
	}
	if _, _, err := w.TerminateInstance(ctx, box); err != nil {
		t.Fatal(err)
	}
	w.stop()
	w = open(t, setup{dir: dir})
	if i, err := w.Seen(ctx).FindInstance("box"); err != nil || i.ID != other {
		t.Fatalf("found %+v, %v", i, err)
	}
	if again := w.deployInto(t, "box", "once"); again != first {
		t.Errorf("after the name has moved: got %s, want %s", again, first)
	}
}

func TestNames_CostDoesNotGrowWithTheCluster(t *testing.T) {
	t.Parallel()
	read := func(size int) (n int64) {
		dir := t.TempDir()
		crowd(t, dir, size, size)
		publishServices(t, dir) // all are named web
		synctest.Test(t, func(t *testing.T) {
			var rows atomic.Int64
			count := func(r *registry.Registry) { registry.CountRows(r, &rows) }
			w := open(t, setup{dir: dir, opts: bigNetwork(), opened: count})
			synctest.Wait()
			seen, before := w.Seen(ctx), rows.Load()
			_, err := seen.FindService("web")
			if wantCode(t, err, model.Conflict); !strings.Contains(err.Error(), " and more:") {
				t.Error(err)
			}
			_, _ = seen.FindService("other")
			_, _ = seen.FindInstance("other")
			_, _ = seen.Services(&model.ServiceFilter{Name: new("other")}, model.PageInput{})
			_, _ = seen.Instances(&model.InstanceFilter{Name: new("other")}, model.PageInput{})
			n = rows.Load() - before
		})
		return n
	}
	if small, large := read(20), read(300); small == 0 || large != small {
		t.Errorf("%d rows were read among 20 services, and %d among 300", small, large)
	}
}
